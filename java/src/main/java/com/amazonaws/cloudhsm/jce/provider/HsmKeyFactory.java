package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import java.math.BigInteger;
import java.security.InvalidKeyException;
import java.security.InvalidParameterException;
import java.security.Key;
import java.security.KeyFactory;
import java.security.KeyFactorySpi;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.ECPrivateKeySpec;
import java.security.spec.ECPublicKeySpec;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.KeySpec;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.RSAPrivateCrtKeySpec;
import java.security.spec.RSAPrivateKeySpec;
import java.security.spec.RSAPublicKeySpec;
import java.security.spec.X509EncodedKeySpec;

/** Imports public and private keys. The JDK's factories convert between the forms of a key. */
final class HsmKeyFactory extends KeyFactorySpi {
  private final Cluster cluster;
  private final KeyAlgorithm algorithm;

  HsmKeyFactory(Cluster cluster, KeyAlgorithm algorithm) {
    this.cluster = cluster;
    this.algorithm = algorithm;
  }

  @Override
  protected PublicKey engineGeneratePublic(KeySpec spec) throws InvalidKeySpecException {
    KeySpec standard = spec instanceof KeyAttributesMap attributes ? publicSpec(attributes) : spec;
    return (PublicKey)
        importKey(jdkFactory().generatePublic(standard), ObjectClassType.PUBLIC_KEY, spec);
  }

  @Override
  protected PrivateKey engineGeneratePrivate(KeySpec spec) throws InvalidKeySpecException {
    if (spec instanceof RSAPrivateKeySpec && !(spec instanceof RSAPrivateCrtKeySpec)) {
      throw new InvalidKeySpecException("An RSA private key needs an RSAPrivateCrtKeySpec");
    }
    KeySpec standard = spec instanceof KeyAttributesMap attributes ? privateSpec(attributes) : spec;
    return (PrivateKey)
        importKey(jdkFactory().generatePrivate(standard), ObjectClassType.PRIVATE_KEY, spec);
  }

  @Override
  protected <T extends KeySpec> T engineGetKeySpec(Key key, Class<T> type)
      throws InvalidKeySpecException {
    try {
      requireAlgorithm(key);
      if (type == KeyAttributesMap.class) {
        return type.cast(HsmKey.of(cluster, key).refresh().toMap());
      }
      byte[] encoded = key.getEncoded();
      if (encoded == null) {
        throw new InvalidKeySpecException("The key cannot be extracted");
      }
      KeySpec spec =
          key instanceof PublicKey
              ? new X509EncodedKeySpec(encoded)
              : new PKCS8EncodedKeySpec(encoded);
      if (type.isInstance(spec)) {
        return type.cast(spec);
      }
      KeyFactory factory = jdkFactory();
      return factory.getKeySpec(
          key instanceof PublicKey ? factory.generatePublic(spec) : factory.generatePrivate(spec),
          type);
    } catch (InvalidKeyException e) {
      throw new InvalidKeySpecException(e.getMessage(), e);
    } catch (RejectedException e) {
      throw e.as(InvalidKeySpecException::new);
    }
  }

  @Override
  protected Key engineTranslateKey(Key key) throws InvalidKeyException {
    requireAlgorithm(key);
    return cluster.translate(key, new KeyAttributesMap());
  }

  private void requireAlgorithm(Key key) throws InvalidKeyException {
    if (key == null || KeyAlgorithm.of(key) != algorithm) {
      throw new InvalidKeyException("Expected a key for " + algorithm.jcaName);
    }
  }

  private KeyFactory jdkFactory() throws InvalidKeySpecException {
    if (algorithm == KeyAlgorithm.ML_DSA) {
      throw new InvalidKeySpecException("ML-DSA keys can only be converted to their encoding");
    }
    return Jdk.keyFactory(algorithm);
  }

  private HsmKey importKey(Key key, ObjectClassType objectClass, KeySpec spec)
      throws InvalidKeySpecException {
    try {
      KeyAttributesMap attributes =
          spec instanceof KeyAttributesMap map ? map : new KeyAttributesMap();
      return cluster.importKey(key.getEncoded(), new Template(algorithm, objectClass, attributes));
    } catch (InvalidParameterException e) {
      throw new InvalidKeySpecException(e.getMessage(), e);
    } catch (RejectedException e) {
      throw e.as(InvalidKeySpecException::new);
    }
  }

  private KeySpec publicSpec(KeyAttributesMap attributes) throws InvalidKeySpecException {
    return switch (algorithm) {
      case RSA ->
          new RSAPublicKeySpec(
              number(attributes, KeyAttribute.MODULUS),
              number(attributes, KeyAttribute.PUBLIC_EXPONENT));
      case EC ->
          new ECPublicKeySpec(
              required(attributes, KeyAttribute.EC_POINT, ECPoint.class), curve(attributes));
      default -> new X509EncodedKeySpec(required(attributes, KeyAttribute.EC_POINT, byte[].class));
    };
  }

  private KeySpec privateSpec(KeyAttributesMap attributes) throws InvalidKeySpecException {
    return switch (algorithm) {
      case RSA ->
          new RSAPrivateCrtKeySpec(
              number(attributes, KeyAttribute.MODULUS),
              number(attributes, KeyAttribute.PUBLIC_EXPONENT),
              number(attributes, KeyAttribute.PRIVATE_EXPONENT),
              number(attributes, KeyAttribute.PRIME_P),
              number(attributes, KeyAttribute.PRIME_Q),
              number(attributes, KeyAttribute.PRIME_EXPONENT_P),
              number(attributes, KeyAttribute.PRIME_EXPONENT_Q),
              number(attributes, KeyAttribute.CRT_COEFFICIENT));
      case EC -> new ECPrivateKeySpec(number(attributes, KeyAttribute.VALUE), curve(attributes));
      default -> new PKCS8EncodedKeySpec(required(attributes, KeyAttribute.VALUE, byte[].class));
    };
  }

  private static ECParameterSpec curve(KeyAttributesMap attributes) throws InvalidKeySpecException {
    return Curve.of(attributes.get(KeyAttribute.EC_PARAMS))
        .orElseThrow(() -> new InvalidKeySpecException("EC_PARAMS must name a supported curve"))
        .parameters;
  }

  private static BigInteger number(KeyAttributesMap attributes, KeyAttribute attribute)
      throws InvalidKeySpecException {
    return new BigInteger(1, required(attributes, attribute, byte[].class));
  }

  private static <T> T required(KeyAttributesMap attributes, KeyAttribute attribute, Class<T> type)
      throws InvalidKeySpecException {
    Object value = attributes.get(attribute);
    if (!type.isInstance(value)) {
      throw new InvalidKeySpecException(
          attribute + " is required, of type " + type.getSimpleName());
    }
    return type.cast(value);
  }
}
