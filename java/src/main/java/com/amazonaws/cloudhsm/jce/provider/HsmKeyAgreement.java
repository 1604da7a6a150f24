package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.jni.exception.KeyUsageException;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import com.amazonaws.cloudhsm.jce.provider.spec.EcdhWithX963KdfParamSpec;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidKeyException;
import java.security.InvalidParameterException;
import java.security.Key;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.SecureRandom;
import java.security.interfaces.ECPublicKey;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.ECPoint;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import javax.crypto.KeyAgreementSpi;
import javax.crypto.SecretKey;
import javax.crypto.ShortBufferException;
import javax.crypto.spec.SecretKeySpec;

/**
 * ECDH. With the key derivation function of ANSI X9.63, the result is a key in the HSMs. Without
 * one, the application can also have the shared secret.
 */
final class HsmKeyAgreement extends KeyAgreementSpi {
  /** The name under which JSSE, and programs written for the JDK, ask for the shared secret. */
  private static final String PREMASTER_SECRET = "TlsPremasterSecret";

  private final Cluster cluster;

  /** The hash function of the key derivation, or null for none. */
  private final Hash hash;

  private HsmKey key;
  private EcdhWithX963KdfParamSpec parameters;
  private byte[] peerPoint;

  HsmKeyAgreement(Cluster cluster, Hash hash) {
    this.cluster = cluster;
    this.hash = hash;
  }

  @Override
  protected void engineInit(Key key, SecureRandom random) throws InvalidKeyException {
    init(key, new EcdhWithX963KdfParamSpec(null, new KeyAttributesMap()));
  }

  @Override
  protected void engineInit(Key key, AlgorithmParameterSpec parameters, SecureRandom random)
      throws InvalidKeyException, InvalidAlgorithmParameterException {
    if (parameters == null) {
      engineInit(key, random);
    } else if (parameters instanceof KeyAttributesMap attributes) {
      init(key, new EcdhWithX963KdfParamSpec(null, attributes));
    } else if (parameters instanceof EcdhWithX963KdfParamSpec kdf && hash != null) {
      init(key, kdf);
    } else {
      throw new InvalidAlgorithmParameterException(
          "Expected a KeyAttributesMap" + (hash == null ? "" : " or an EcdhWithX963KdfParamSpec"));
    }
  }

  @Override
  protected Key engineDoPhase(Key peer, boolean lastPhase) throws InvalidKeyException {
    if (key == null || !lastPhase) {
      throw new IllegalStateException("ECDH needs init, and then has exactly one phase");
    }
    Curve curve = key.info().curve();
    if (!(peer instanceof ECPublicKey ec) || !Curve.of(ec.getParams()).equals(Optional.of(curve))) {
      throw new InvalidKeyException("Expected an EC public key on the curve of the private key");
    }
    ECPoint point = ec.getW();
    if (!curve.contains(point)) {
      throw new InvalidKeyException("The point of the public key is not on its curve");
    }
    peerPoint = curve.encode(point);
    return null;
  }

  @Override
  protected SecretKey engineGenerateSecret(String name)
      throws NoSuchAlgorithmException, InvalidKeyException {
    requirePhase();
    if (hash == null && PREMASTER_SECRET.equalsIgnoreCase(name)) {
      return new SecretKeySpec(engineGenerateSecret(), PREMASTER_SECRET);
    }
    KeyAlgorithm algorithm = KeyAlgorithm.named(name);
    if (!algorithm.isSecret()) {
      throw new NoSuchAlgorithmException("Not an algorithm for secret keys: " + name);
    }
    Map<String, Object> agreement = new HashMap<>(Map.of("public", peerPoint));
    if (hash != null) {
      agreement.put(
          "kdf", Map.of("hash", hash.nativeName, "shared_info", parameters.getSharedInfo()));
    }
    KeyAttributesMap attributes = parameters.getKeyAttributesMap();
    peerPoint = null;
    try {
      return cluster.derive(
          key,
          Map.of("Agreement", agreement),
          Template.secretLength(algorithm, attributes),
          new Template(algorithm, ObjectClassType.SECRET_KEY, attributes));
    } catch (InvalidParameterException e) {
      throw new InvalidKeyException(e.getMessage(), e);
    } catch (RejectedException e) {
      throw e.as(InvalidKeyException::new);
    }
  }

  @Override
  protected byte[] engineGenerateSecret() {
    int length = sharedSecretLength();
    byte[] point = peerPoint;
    peerPoint = null;
    byte[] secret = cluster.agree(key, point, length);
    if (secret == null) {
      throw new KeyUsageException(
          "The shared secret stays in the HSM, because the private key has WRAP_WITH_TRUSTED or is"
              + " trusted: "
              + key);
    }
    return secret;
  }

  @Override
  protected int engineGenerateSecret(byte[] output, int offset) throws ShortBufferException {
    int length = sharedSecretLength();
    if (output.length - offset < length) {
      throw new ShortBufferException("The shared secret has " + length + " bytes");
    }
    byte[] secret = engineGenerateSecret();
    System.arraycopy(secret, 0, output, offset, length);
    Arrays.fill(secret, (byte) 0);
    return length;
  }

  /** Returns the length of the shared secret, or throws if the application cannot have it now. */
  private int sharedSecretLength() {
    if (hash != null) {
      throw new UnsupportedOperationException(
          "The shared secret stays in the HSM; use generateSecret(String)");
    }
    requirePhase();
    return key.info().curve().coordinateLength();
  }

  private void requirePhase() {
    if (peerPoint == null) {
      throw new IllegalStateException("doPhase has not been called");
    }
  }

  private void init(Key key, EcdhWithX963KdfParamSpec parameters) throws InvalidKeyException {
    if (!(key instanceof PrivateKey)) {
      throw new InvalidKeyException("Expected a private key");
    }
    HsmKey own = HsmKey.of(cluster, key, KeyAlgorithm.EC, KeyAttribute.DERIVE);
    if (hash == null) {
      leaveToOtherProviders(own);
    }
    this.key = own;
    this.parameters = parameters;
    peerPoint = null;
  }

  /** Other providers have ECDH too, and can use a key that the HSMs cannot, if they can read it. */
  private static void leaveToOtherProviders(HsmKey key) throws InvalidKeyException {
    if (key.info().curve() == Curve.Secp256k1) {
      throw new InvalidKeyException("ECDH on secp256k1 is not supported");
    }
    if (key.isExportable() && !key.info().isSet(KeyAttribute.DERIVE)) {
      throw new InvalidKeyException("The key's attribute DERIVE is not true: " + key);
    }
  }
}
