package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import java.security.InvalidKeyException;
import java.security.InvalidParameterException;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.KeySpec;
import javax.crypto.SecretKey;
import javax.crypto.SecretKeyFactorySpi;
import javax.crypto.spec.DESedeKeySpec;
import javax.crypto.spec.SecretKeySpec;

/** Imports and derives secret keys. */
final class HsmSecretKeyFactory extends SecretKeyFactorySpi {
  private final Cluster cluster;
  private final KeyAlgorithm algorithm;

  HsmSecretKeyFactory(Cluster cluster, KeyAlgorithm algorithm) {
    this.cluster = cluster;
    this.algorithm = algorithm;
  }

  @Override
  protected SecretKey engineGenerateSecret(KeySpec spec) throws InvalidKeySpecException {
    try {
      if (spec instanceof AesCmacKdfParameterSpec kdf) {
        HsmKey base = HsmKey.of(cluster, kdf.baseKey, KeyAlgorithm.AES, KeyAttribute.DERIVE);
        return cluster.derive(
            base,
            kdf.input.derivation(),
            Template.secretLength(algorithm, kdf.attributes),
            template(kdf.attributes));
      }
      if (spec instanceof KeyAttributesMap attributes
          && attributes.get(KeyAttribute.VALUE) instanceof byte[] value) {
        if (attributes.get(KeyAttribute.SIZE) != null
            && Template.secretLength(algorithm, attributes) != value.length) {
          throw new InvalidKeySpecException("SIZE is not the size of VALUE");
        }
        return importKey(value, attributes);
      }
      if (spec instanceof SecretKeySpec secret) {
        return importKey(secret.getEncoded(), new KeyAttributesMap());
      }
      if (spec instanceof DESedeKeySpec secret) {
        return importKey(secret.getKey(), new KeyAttributesMap());
      }
      throw new InvalidKeySpecException(
          "Expected a SecretKeySpec, a KeyAttributesMap with VALUE, or an AesCmacKdfParameterSpec");
    } catch (InvalidKeyException | InvalidParameterException e) {
      throw new InvalidKeySpecException(e.getMessage(), e);
    } catch (RejectedException e) {
      throw e.as(InvalidKeySpecException::new);
    }
  }

  @Override
  protected KeySpec engineGetKeySpec(SecretKey key, Class<?> type) throws InvalidKeySpecException {
    try {
      HsmKey hsmKey = HsmKey.of(cluster, key);
      if (type == KeyAttributesMap.class) {
        return hsmKey.refresh().toMap();
      }
      byte[] value = type == SecretKeySpec.class ? hsmKey.export() : null;
      if (value == null) {
        throw new InvalidKeySpecException("The key is not available as " + type.getName());
      }
      return new SecretKeySpec(value, key.getAlgorithm());
    } catch (InvalidKeyException e) {
      throw new InvalidKeySpecException(e.getMessage(), e);
    } catch (RejectedException e) {
      throw e.as(InvalidKeySpecException::new);
    }
  }

  @Override
  protected SecretKey engineTranslateKey(SecretKey key) throws InvalidKeyException {
    if (key == null || KeyAlgorithm.of(key).keyType != algorithm.keyType) {
      throw new InvalidKeyException("Expected a key for " + algorithm.jcaName);
    }
    return (SecretKey) cluster.translate(key, new KeyAttributesMap());
  }

  private SecretKey importKey(byte[] value, KeyAttributesMap attributes) {
    return (SecretKey) cluster.importKey(value, template(attributes));
  }

  private Template template(KeyAttributesMap attributes) {
    return new Template(algorithm, ObjectClassType.SECRET_KEY, attributes);
  }
}
