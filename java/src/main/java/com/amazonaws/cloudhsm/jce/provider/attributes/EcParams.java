package com.amazonaws.cloudhsm.jce.provider.attributes;

import java.util.HexFormat;

/** Values of {@link KeyAttribute#EC_PARAMS}: the object identifiers of curves, in DER. */
public final class EcParams {
  /** NIST P-224, or secp224r1. */
  public static final byte[] EC_CURVE_PRIME224 = HexFormat.of().parseHex("06052b81040021");

  /** NIST P-256, or secp256r1. */
  public static final byte[] EC_CURVE_PRIME256 = HexFormat.of().parseHex("06082a8648ce3d030107");

  /** NIST P-384, or secp384r1. */
  public static final byte[] EC_CURVE_PRIME384 = HexFormat.of().parseHex("06052b81040022");

  /** NIST P-521, or secp521r1. */
  public static final byte[] EC_CURVE_PRIME521 = HexFormat.of().parseHex("06052b81040023");

  /** The Koblitz curve secp256k1. */
  public static final byte[] EC_CURVE_SECP256 = HexFormat.of().parseHex("06052b8104000a");

  private EcParams() {}
}
