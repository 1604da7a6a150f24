package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyReferenceSpec;
import java.security.Key;
import java.security.KeyStore;
import java.security.KeyStoreException;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.security.Security;
import java.security.UnrecoverableKeyException;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.KeySpec;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** The provider's key store, with searches by attributes and by key reference. */
public final class KeyStoreWithAttributes extends KeyStore {
  private final HsmKeyStore spi;

  private KeyStoreWithAttributes(HsmKeyStore spi, Provider provider, String type) {
    super(spi, provider, type);
    this.spi = spi;
  }

  /**
   * Returns a key store of the first installed {@link CloudHsmProvider}.
   *
   * @throws KeyStoreException if there is none, or the type is not {@code CloudHSM}
   */
  public static KeyStoreWithAttributes getInstance(String type) throws KeyStoreException {
    return getInstance(
        type,
        Stream.of(Security.getProviders())
            .filter(CloudHsmProvider.class::isInstance)
            .findFirst()
            .orElse(null));
  }

  /**
   * Returns a key store of the installed provider with this name.
   *
   * @throws KeyStoreException if that is not a {@link CloudHsmProvider}, or the type is not {@code
   *     CloudHSM}
   */
  public static KeyStoreWithAttributes getInstance(String type, String provider)
      throws KeyStoreException {
    return getInstance(type, Security.getProvider(provider));
  }

  /**
   * Returns a key store of a provider.
   *
   * @throws KeyStoreException if that is not a {@link CloudHsmProvider}, or the type is not {@code
   *     CloudHSM}
   */
  public static KeyStoreWithAttributes getInstance(String type, Provider provider)
      throws KeyStoreException {
    if (!(provider instanceof CloudHsmProvider hsm)
        || !CloudHsmProvider.CLOUDHSM_KEYSTORE_TYPE.equalsIgnoreCase(type)) {
      throw new KeyStoreException(
          type + " not found: it must be the key store type of a CloudHsmProvider");
    }
    return new KeyStoreWithAttributes(hsm.newKeyStore(), provider, type);
  }

  /**
   * Returns the key that matches a {@link KeyAttributesMap} or a {@link KeyReferenceSpec}, or null.
   *
   * @throws UnrecoverableKeyException if several keys match
   * @throws InvalidKeySpecException if the specification has another class
   */
  public Key getKey(KeySpec spec)
      throws KeyStoreException,
          NoSuchAlgorithmException,
          UnrecoverableKeyException,
          InvalidKeySpecException {
    if (spec instanceof KeyAttributesMap attributes) {
      return HsmKeyStore.single(spi.find(attributes));
    }
    if (spec instanceof KeyReferenceSpec reference) {
      return HsmKeyStore.single(spi.find(reference));
    }
    throw new InvalidKeySpecException("Expected a KeyAttributesMap or a KeyReferenceSpec");
  }

  /** Returns the keys that have all of these attributes. An empty map matches every key. */
  public List<Key> getKeys(KeyAttributesMap attributes)
      throws KeyStoreException,
          NoSuchAlgorithmException,
          UnrecoverableKeyException,
          InvalidKeySpecException {
    return new ArrayList<>(spi.find(attributes));
  }
}
