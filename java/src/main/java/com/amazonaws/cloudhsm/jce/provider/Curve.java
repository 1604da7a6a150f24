package com.amazonaws.cloudhsm.jce.provider;

import java.io.IOException;
import java.math.BigInteger;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.ECFieldFp;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.EllipticCurve;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Optional;
import java.util.stream.Stream;

/** A Weierstrass curve that the HSMs support. The constants have the native library's names. */
enum Curve {
  P224("secp224r1"),
  P256("secp256r1"),
  P384("secp384r1"),
  P521("secp521r1"),
  Secp256k1("secp256k1");

  final ECParameterSpec parameters;
  private final byte[] oid;

  Curve(String name) {
    AlgorithmParameters named = Jdk.parameters("EC", "SunEC", new ECGenParameterSpec(name));
    parameters = Jdk.get(() -> named.getParameterSpec(ECParameterSpec.class));
    oid = Jdk.get(named::getEncoded);
  }

  /**
   * Returns the curve for an OID in DER, an {@link ECParameterSpec} or an {@link
   * ECGenParameterSpec}.
   */
  static Optional<Curve> of(Object description) {
    if (description instanceof byte[] oid) {
      return Stream.of(values()).filter(curve -> Arrays.equals(curve.oid, oid)).findFirst();
    }
    if (!(description instanceof AlgorithmParameterSpec spec)) {
      return Optional.empty();
    }
    try {
      AlgorithmParameters parameters = AlgorithmParameters.getInstance("EC", "SunEC");
      // The JDK does not know OpenSSL's name for P-256.
      boolean isAlias =
          spec instanceof ECGenParameterSpec named && named.getName().equals("prime256v1");
      parameters.init(isAlias ? P256.parameters : spec);
      return of(parameters.getEncoded());
    } catch (GeneralSecurityException | IOException e) {
      return Optional.empty();
    }
  }

  /** Returns the NIST curve of this size. */
  static Optional<Curve> ofSize(int bits) {
    return Stream.of(values()).filter(curve -> curve.bits() == bits).findFirst();
  }

  byte[] oid() {
    return oid.clone();
  }

  int bits() {
    return parameters.getCurve().getField().getFieldSize();
  }

  /** Returns the length of a coordinate, in bytes. */
  int coordinateLength() {
    return (bits() + 7) / Byte.SIZE;
  }

  /** Returns whether a point has coordinates in the field that satisfy the curve's equation. */
  boolean contains(ECPoint point) {
    if (point.equals(ECPoint.POINT_INFINITY)) {
      return false;
    }
    EllipticCurve curve = parameters.getCurve();
    BigInteger p = ((ECFieldFp) curve.getField()).getP();
    BigInteger x = point.getAffineX();
    BigInteger y = point.getAffineY();
    BigInteger right = x.pow(3).add(curve.getA().multiply(x)).add(curve.getB());
    return x.mod(p).equals(x) && y.mod(p).equals(y) && y.pow(2).mod(p).equals(right.mod(p));
  }

  /** Parses an uncompressed point. */
  ECPoint decode(byte[] point) {
    int length = point.length / 2;
    return new ECPoint(
        new BigInteger(1, point, 1, length), new BigInteger(1, point, 1 + length, length));
  }

  /** Returns a point in uncompressed form. */
  byte[] encode(ECPoint point) {
    String coordinate = "%0" + 2 * coordinateLength() + "x";
    return HexFormat.of()
        .parseHex(
            ("04" + coordinate + coordinate).formatted(point.getAffineX(), point.getAffineY()));
  }
}
