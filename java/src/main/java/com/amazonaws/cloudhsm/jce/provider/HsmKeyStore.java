package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.jni.exception.AddAttributeException;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMapBuilder;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyReferenceSpec;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.KeyStore;
import java.security.KeyStoreException;
import java.security.KeyStoreSpi;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.UnrecoverableKeyException;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Collections;
import java.util.Date;
import java.util.Enumeration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import javax.crypto.SecretKey;
import javax.security.auth.DestroyFailedException;

/**
 * A key store whose keys are in the HSMs, and whose certificates are in a local file. An alias is a
 * key's label. Passwords protect only the file.
 */
final class HsmKeyStore extends KeyStoreSpi {
  private final Cluster cluster;

  /** The keys that were set, by label. The next {@code store} makes them token keys. */
  private final Map<String, HsmKey> unstored = new ConcurrentHashMap<>();

  private volatile CertificateFile certificates;

  HsmKeyStore(Cluster cluster) {
    this.cluster = cluster;
  }

  /** Returns the keys that have all of these attributes. */
  List<HsmKey> find(KeyAttributesMap attributes) {
    // The HSMs narrow the search by these, and the rest is compared here.
    Map<String, Object> criteria = new HashMap<>();
    criteria.put("label", attributes.get(KeyAttribute.LABEL));
    criteria.put("id", attributes.get(KeyAttribute.ID));
    if (attributes.get(KeyAttribute.OBJECT_CLASS) instanceof ObjectClassType objectClass) {
      criteria.put("class", Template.nativeName(objectClass));
    }
    return cluster.find(criteria).stream().filter(key -> key.info().matches(attributes)).toList();
  }

  List<HsmKey> find(KeyReferenceSpec reference) {
    return cluster.find(Map.of("handle", reference.getKeyReferenceValue()));
  }

  /** Returns the only key of a search, or null if it found none. */
  static HsmKey single(List<HsmKey> keys) throws UnrecoverableKeyException {
    if (keys.size() > 1) {
      throw new UnrecoverableKeyException("Expected one key, but " + keys.size() + " match");
    }
    return keys.isEmpty() ? null : keys.get(0);
  }

  @Override
  public Key engineGetKey(String alias, char[] password) throws UnrecoverableKeyException {
    List<HsmKey> keys = labeled(alias);
    if (keys.size() > 1) {
      throw new UnrecoverableKeyException(ambiguity(alias, keys));
    }
    // The object that was set, so that store knows if the application destroys it.
    HsmKey set = unstored.get(alias);
    return set != null && keys.contains(set) ? set : single(keys);
  }

  @Override
  public Certificate[] engineGetCertificateChain(String alias) {
    return certificates.chain(alias);
  }

  @Override
  public Certificate engineGetCertificate(String alias) {
    return certificates.certificate(alias);
  }

  /** Returns the current time for a key without a certificate, because HSMs record no date. */
  @Override
  public Date engineGetCreationDate(String alias) {
    if (certificates.contains(alias)) {
      return certificates.creationDate(alias);
    }
    return engineIsKeyEntry(alias) ? new Date() : null;
  }

  @Override
  public synchronized void engineSetKeyEntry(
      String alias, Key key, char[] password, Certificate[] chain) throws KeyStoreException {
    requireAlias(alias);
    if (certificates.isTrustedCertificate(alias)) {
      throw new KeyStoreException("A trusted certificate has the alias " + alias);
    }
    if (chain != null && !Stream.of(chain).allMatch(X509Certificate.class::isInstance)) {
      throw new KeyStoreException("Only X.509 certificates can be stored");
    }
    try {
      if (key instanceof HsmKey) {
        setKey(alias, requireLabel(HsmKey.of(cluster, key), alias), password, chain);
      } else {
        setImportedKey(alias, importKey(key, alias), password, chain);
      }
    } catch (InvalidKeyException | AddAttributeException e) {
      throw new KeyStoreException(e.getMessage(), e);
    } catch (RejectedException e) {
      throw e.as(KeyStoreException::new);
    }
  }

  @Override
  public void engineSetKeyEntry(String alias, byte[] key, Certificate[] chain)
      throws KeyStoreException {
    throw new KeyStoreException("A key in protected form cannot be imported");
  }

  /** Unlike the inherited method, this needs no password. */
  @Override
  public void engineSetEntry(
      String alias, KeyStore.Entry entry, KeyStore.ProtectionParameter protection)
      throws KeyStoreException {
    char[] password =
        protection instanceof KeyStore.PasswordProtection given ? given.getPassword() : null;
    if (entry instanceof KeyStore.PrivateKeyEntry pair) {
      engineSetKeyEntry(alias, pair.getPrivateKey(), password, pair.getCertificateChain());
    } else if (entry instanceof KeyStore.SecretKeyEntry secret) {
      engineSetKeyEntry(alias, secret.getSecretKey(), password, null);
    } else {
      super.engineSetEntry(alias, entry, protection);
    }
  }

  /** Unlike the inherited method, this needs no password. */
  @Override
  public KeyStore.Entry engineGetEntry(String alias, KeyStore.ProtectionParameter protection)
      throws KeyStoreException, UnrecoverableKeyException {
    if (certificates.isTrustedCertificate(alias)) {
      return new KeyStore.TrustedCertificateEntry(certificates.certificate(alias));
    }
    Key key = engineGetKey(alias, null);
    Certificate[] chain = certificates.chain(alias);
    if (key == null) {
      return null;
    }
    if (key instanceof SecretKey secret) {
      return new KeyStore.SecretKeyEntry(secret);
    }
    if (key instanceof PrivateKey privateKey && chain != null) {
      return new KeyStore.PrivateKeyEntry(privateKey, chain);
    }
    throw new KeyStoreException("The key " + alias + " has no certificate chain; use getKey");
  }

  /** The inherited method calls every key without a certificate a secret key. */
  @Override
  public boolean engineEntryInstanceOf(String alias, Class<? extends KeyStore.Entry> entryClass) {
    if (entryClass == KeyStore.TrustedCertificateEntry.class) {
      // For any other alias, keytool would import nothing and succeed. Now it finds the alias
      // taken.
      return engineIsCertificateEntry(alias) || Jdk.isKeytoolImporting();
    }
    if (engineIsCertificateEntry(alias)) {
      return false;
    }
    Stream<HsmKey> keys = labeled(alias).stream();
    return entryClass == KeyStore.PrivateKeyEntry.class
        ? keys.anyMatch(PrivateKey.class::isInstance)
        : entryClass == KeyStore.SecretKeyEntry.class && keys.anyMatch(SecretKey.class::isInstance);
  }

  /** Unlike the JDK's key stores, AWS's replaces no certificate. */
  @Override
  public synchronized void engineSetCertificateEntry(String alias, Certificate certificate)
      throws KeyStoreException {
    requireAlias(alias);
    if (certificates.contains(alias)) {
      throw new KeyStoreException("A certificate has the alias " + alias + "; delete it first");
    }
    // Certificates need no login.
    if (cluster.isLoggedIn() && engineIsKeyEntry(alias)) {
      throw new KeyStoreException(
          "A key has the alias " + alias + "; use setKeyEntry for its chain");
    }
    certificates.setTrustedCertificate(alias, certificate);
  }

  /** Deletes certificates. Only {@code destroy} deletes a key. */
  @Override
  public synchronized void engineDeleteEntry(String alias) throws KeyStoreException {
    if (engineIsKeyEntry(alias)) {
      throw new KeyStoreException("The key store does not delete keys; use destroy() on " + alias);
    }
    certificates.delete(alias);
    unstored.remove(alias);
  }

  @Override
  public Enumeration<String> engineAliases() {
    return Collections.enumeration(aliases());
  }

  @Override
  public boolean engineContainsAlias(String alias) {
    return certificates.contains(alias) || !labeled(alias).isEmpty();
  }

  @Override
  public int engineSize() {
    return aliases().size();
  }

  @Override
  public boolean engineIsKeyEntry(String alias) {
    return !certificates.isTrustedCertificate(alias) && !labeled(alias).isEmpty();
  }

  @Override
  public boolean engineIsCertificateEntry(String alias) {
    return certificates.isTrustedCertificate(alias);
  }

  @Override
  public String engineGetCertificateAlias(Certificate certificate) {
    return certificates.labels().stream()
        .filter(label -> certificate.equals(certificates.certificate(label)))
        .findFirst()
        .orElse(null);
  }

  /**
   * Writes the file, if there is a stream, and makes the keys that were set token keys. That cannot
   * be undone, so it comes last. The caller has also emptied the previous file already.
   */
  @Override
  public synchronized void engineStore(OutputStream stream, char[] password)
      throws IOException, NoSuchAlgorithmException, CertificateException {
    if (stream != null) {
      certificates.store(stream, password);
    }
    unstored.values().removeIf(HsmKey::isDestroyed);
    forEachUnstored(HsmKey::refresh);
    forEachUnstored(HsmKey::persist);
    unstored.clear();
  }

  @Override
  public synchronized void engineLoad(InputStream stream, char[] password)
      throws IOException, NoSuchAlgorithmException, CertificateException {
    certificates = new CertificateFile(stream, password);
    unstored.clear();
  }

  private List<HsmKey> labeled(String label) {
    return cluster.find(Map.of("label", label));
  }

  private Set<String> aliases() {
    Set<String> aliases = new TreeSet<>(certificates.labels());
    cluster.find(Map.of()).forEach(key -> aliases.add(key.info().label()));
    aliases.remove("");
    return aliases;
  }

  /** JSSE gets the key of every alias, so the message must say which one is at fault. */
  private static String ambiguity(String label, List<HsmKey> keys) {
    boolean isPair =
        keys.size() == 2 && keys.stream().filter(PublicKey.class::isInstance).count() == 1;
    return "Expected one key, but %d match the label \"%s\". Give %s: cloudhsm-cli key set-attribute --filter %s --name label --value NEW_LABEL"
        .formatted(
            keys.size(),
            label,
            isPair ? "the public key another label" : "each key its own label",
            isPair
                ? "'attr.label=" + label.replace("'", "'\\''") + "' attr.class=public-key"
                : "key-reference=REFERENCE");
  }

  private void forEachUnstored(Consumer<HsmKey> action) throws IOException {
    for (Map.Entry<String, HsmKey> entry : unstored.entrySet()) {
      try {
        action.accept(entry.getValue());
      } catch (RejectedException e) {
        throw e.as(
            reason -> new IOException("Cannot store the key " + entry.getKey() + ": " + reason));
      }
    }
  }

  private void setKey(String alias, HsmKey key, char[] password, Certificate[] chain)
      throws KeyStoreException {
    if (chain != null && chain.length > 0 && !(key instanceof SecretKey)) {
      certificates.setChain(alias, chain, password);
    } else if (certificates.contains(alias)) {
      // The chain of an earlier key with this label.
      certificates.delete(alias);
    }
    unstored.put(alias, key);
  }

  /** Sets a key that this call has imported. If that fails, the key must not keep the label. */
  private void setImportedKey(String alias, HsmKey key, char[] password, Certificate[] chain)
      throws KeyStoreException {
    try {
      setKey(alias, key, password, chain);
    } catch (KeyStoreException | RuntimeException e) {
      try {
        key.destroy();
      } catch (DestroyFailedException | RuntimeException failure) {
        e.addSuppressed(failure);
      }
      throw e;
    }
  }

  /** The empty label is that of all keys without one, so it is not listed. */
  private static void requireAlias(String alias) throws KeyStoreException {
    if (alias.isEmpty()) {
      throw new KeyStoreException("An alias must not be empty");
    }
  }

  private static HsmKey requireLabel(HsmKey key, String alias) throws KeyStoreException {
    String label = key.refresh().label();
    if (!label.equals(alias)) {
      throw new KeyStoreException("The alias must be the key's label, \"" + label + "\"");
    }
    return key;
  }

  private HsmKey importKey(Key key, String alias)
      throws KeyStoreException, InvalidKeyException, AddAttributeException {
    if (!labeled(alias).isEmpty()) {
      throw new KeyStoreException("Another key has the label " + alias);
    }
    return cluster.translate(
        key, new KeyAttributesMapBuilder().put(KeyAttribute.LABEL, alias).build());
  }
}
