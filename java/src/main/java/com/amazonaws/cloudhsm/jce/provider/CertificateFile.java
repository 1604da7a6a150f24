package com.amazonaws.cloudhsm.jce.provider;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.math.BigInteger;
import java.security.KeyStore;
import java.security.KeyStoreException;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.UnrecoverableKeyException;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.interfaces.ECKey;
import java.security.interfaces.RSAKey;
import java.security.spec.ECPrivateKeySpec;
import java.security.spec.EdECPrivateKeySpec;
import java.security.spec.NamedParameterSpec;
import java.security.spec.RSAPrivateKeySpec;
import java.util.Collections;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;

/**
 * The local half of the key store: certificates by label, in an ordinary PKCS #12 file.
 *
 * <p>PKCS #12 aliases ignore case and labels do not, so an alias is the label's UTF-8 bytes in
 * hexadecimal. Entries with other aliases are kept, but not shown.
 */
final class CertificateFile {
  /** The password of a file that has none. With null, the JDK skips encrypted certificates. */
  private static final char[] NO_PASSWORD = {};

  private final KeyStore file;

  /** The password that was given to {@code load}. */
  private final char[] password;

  /** The password that has opened the file, or that a new file was given. */
  private final char[] filePassword;

  /** Whether the file has a password that was not given. The keys can still be used. */
  private final boolean isLocked;

  /** Reads a file, or starts an empty one if the stream is null. */
  CertificateFile(InputStream stream, char[] password)
      throws IOException, NoSuchAlgorithmException, CertificateException {
    this.password = password == null ? NO_PASSWORD : password.clone();
    byte[] bytes = stream == null ? null : stream.readAllBytes();
    KeyStore opened = null;
    try {
      opened = read(bytes, this.password);
    } catch (IOException e) {
      if (!(e.getCause() instanceof UnrecoverableKeyException)) {
        throw e;
      }
    }
    // As in the JDK, a file with a password opens without it, and a file without one with any.
    isLocked = opened == null && password == null;
    file = opened != null ? opened : read(bytes, isLocked ? null : NO_PASSWORD);
    filePassword = opened != null ? this.password : NO_PASSWORD;
  }

  /** Writes the file. A null password stands for the one that the file had when it was loaded. */
  void store(OutputStream stream, char[] password)
      throws IOException, NoSuchAlgorithmException, CertificateException {
    try {
      unlocked().store(stream, password == null ? filePassword : password);
    } catch (KeyStoreException e) {
      throw new IOException(e.getMessage(), e);
    }
  }

  List<String> labels() {
    return Collections.list(Jdk.get(file::aliases)).stream()
        .filter(alias -> alias.matches("(?:[0-9a-f]{2})++"))
        .map(alias -> new String(HexFormat.of().parseHex(alias), UTF_8))
        // An alias such as "ca" is hexadecimal, but not UTF-8.
        .filter(this::contains)
        .toList();
  }

  boolean contains(String label) {
    return Jdk.get(() -> file.containsAlias(alias(label)));
  }

  boolean isTrustedCertificate(String label) {
    return Jdk.get(() -> file.isCertificateEntry(alias(label)));
  }

  Certificate certificate(String label) {
    return Jdk.get(() -> file.getCertificate(alias(label)));
  }

  Certificate[] chain(String label) {
    return Jdk.get(() -> file.getCertificateChain(alias(label)));
  }

  Date creationDate(String label) {
    return Jdk.get(() -> file.getCreationDate(alias(label)));
  }

  void setTrustedCertificate(String label, Certificate certificate) throws KeyStoreException {
    unlocked().setCertificateEntry(alias(label), certificate);
  }

  /** Stores a chain. PKCS #12 needs a private key for that, so it gets a worthless placeholder. */
  void setChain(String label, Certificate[] chain, char[] password) throws KeyStoreException {
    unlocked()
        .setKeyEntry(
            alias(label),
            placeholder(chain[0].getPublicKey()),
            password == null ? this.password : password,
            chain);
  }

  void delete(String label) throws KeyStoreException {
    unlocked().deleteEntry(alias(label));
  }

  private static KeyStore read(byte[] bytes, char[] password)
      throws IOException, NoSuchAlgorithmException, CertificateException {
    KeyStore file = Jdk.get(() -> KeyStore.getInstance("PKCS12", "SUN"));
    file.load(bytes == null ? null : new ByteArrayInputStream(bytes), password);
    return file;
  }

  private KeyStore unlocked() throws KeyStoreException {
    if (isLocked) {
      throw new KeyStoreException(
          "The key store was loaded without its password, so its certificates would be lost");
    }
    return file;
  }

  private static String alias(String label) {
    return HexFormat.of().formatHex(label.getBytes(UTF_8));
  }

  /** Returns a key of the same algorithm, without which the JDK refuses to copy the entry. */
  private static PrivateKey placeholder(PublicKey key) {
    return Jdk.get(
        () -> {
          if (key instanceof RSAKey rsa) {
            return Jdk.keyFactory(KeyAlgorithm.RSA)
                .generatePrivate(new RSAPrivateKeySpec(rsa.getModulus(), BigInteger.ONE));
          }
          if (key instanceof ECKey ec) {
            return Jdk.keyFactory(KeyAlgorithm.EC)
                .generatePrivate(new ECPrivateKeySpec(BigInteger.ONE, ec.getParams()));
          }
          return Jdk.keyFactory(KeyAlgorithm.ED25519)
              .generatePrivate(new EdECPrivateKeySpec(NamedParameterSpec.ED25519, new byte[32]));
        });
  }
}
