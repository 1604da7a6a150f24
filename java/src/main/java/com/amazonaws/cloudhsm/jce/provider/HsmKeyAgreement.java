package com.amazonaws.cloudhsm.jce.provider;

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
import java.util.Map;
import java.util.Optional;
import javax.crypto.KeyAgreementSpi;
import javax.crypto.SecretKey;

/** ECDH with the key derivation function of ANSI X9.63. The result is a key in the HSMs. */
final class HsmKeyAgreement extends KeyAgreementSpi {
  private static final String KEY_ONLY =
      "The shared secret stays in the HSM; use generateSecret(String)";

  private final Cluster cluster;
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
    } else if (parameters instanceof EcdhWithX963KdfParamSpec kdf) {
      init(key, kdf);
    } else {
      throw new InvalidAlgorithmParameterException(
          "Expected a KeyAttributesMap or an EcdhWithX963KdfParamSpec");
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
    peerPoint = curve.encode(ec.getW());
    return null;
  }

  @Override
  protected SecretKey engineGenerateSecret(String name)
      throws NoSuchAlgorithmException, InvalidKeyException {
    if (peerPoint == null) {
      throw new IllegalStateException("doPhase has not been called");
    }
    KeyAlgorithm algorithm = KeyAlgorithm.named(name);
    if (!algorithm.isSecret()) {
      throw new NoSuchAlgorithmException("Not an algorithm for secret keys: " + name);
    }
    Object kdf = Map.of("hash", hash.nativeName, "shared_info", parameters.getSharedInfo());
    Object derivation = Map.of("Agreement", Map.of("public", peerPoint, "kdf", kdf));
    KeyAttributesMap attributes = parameters.getKeyAttributesMap();
    peerPoint = null;
    try {
      return cluster.derive(
          key,
          derivation,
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
    throw new UnsupportedOperationException(KEY_ONLY);
  }

  @Override
  protected int engineGenerateSecret(byte[] output, int offset) {
    throw new UnsupportedOperationException(KEY_ONLY);
  }

  private void init(Key key, EcdhWithX963KdfParamSpec parameters) throws InvalidKeyException {
    if (!(key instanceof PrivateKey)) {
      throw new InvalidKeyException("Expected a private key");
    }
    this.key = HsmKey.of(cluster, key, KeyAlgorithm.EC, KeyAttribute.DERIVE);
    this.parameters = parameters;
    peerPoint = null;
  }
}
