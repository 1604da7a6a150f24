package com.amazonaws.cloudhsm.jce.test;

import static com.amazonaws.cloudhsm.jce.test.Fixtures.HSM;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.attributes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generateAes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.keyStore;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.logIn;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.run;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwareKey;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwarePair;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.valueOf;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;
import com.amazonaws.cloudhsm.jce.provider.KeyStoreWithAttributes;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyReferenceSpec;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.Key;
import java.security.KeyPair;
import java.security.KeyStore;
import java.security.KeyStoreException;
import java.security.PrivateKey;
import java.security.Security;
import java.security.UnrecoverableKeyException;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.interfaces.RSAPrivateKey;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.FutureTask;
import javax.crypto.SecretKey;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLServerSocket;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The key store, and JSSE on top of it. */
class KeyStoreTest {
  private static final char[] PASSWORD = "changeit".toCharArray();

  @TempDir Path directory;

  @Test
  void findsTheKeysOfOtherToolsByLabelAttributesAndReference() throws Exception {
    String json =
        run("cloudhsm-cli key generate-symmetric aes --key-length-bytes 24 --label Runbook");
    long reference = Long.decode(json.replaceAll("(?s).*\"key-reference\": \"(\\w+)\".*", "$1"));
    KeyStoreWithAttributes store = keyStore(HSM);
    Key key = store.getKey("Runbook", null);
    assertEquals("AES", key.getAlgorithm());
    assertEquals(key, store.getKey(KeyReferenceSpec.getInstance(reference)));
    assertEquals(
        key,
        store.getKey(
            attributes(
                KeyAttribute.LABEL,
                "Runbook",
                KeyAttribute.SIZE,
                192,
                KeyAttribute.OBJECT_CLASS,
                ObjectClassType.SECRET_KEY)));
    assertEquals(key, ((KeyStore.SecretKeyEntry) store.getEntry("Runbook", null)).getSecretKey());
    assertNull(store.getKey(attributes(KeyAttribute.LABEL, "Runbook", KeyAttribute.SIZE, 256)));
    assertNull(store.getKey(KeyReferenceSpec.getInstance(-1)));
    assertNull(store.getKey("runbook", null));
    assertFalse(store.containsAlias("x".repeat(1000)));
    assertTrue(
        store.isKeyEntry("Runbook") && Collections.list(store.aliases()).contains("Runbook"));
    assertTrue(store.getKeys(attributes()).contains(key));
    assertThrows(KeyStoreException.class, () -> store.deleteEntry("Runbook"));
    assertThrows(
        KeyStoreException.class,
        () -> store.setKeyEntry("Runbook", softwareKey("AES"), null, null));
    assertThrows(KeyStoreException.class, () -> store.setKeyEntry("other", key, null, null));
    generateAes(HSM, KeyAttribute.LABEL, "Runbook");
    assertThrows(UnrecoverableKeyException.class, () -> store.getKey("Runbook", null));
  }

  @ParameterizedTest
  @ValueSource(strings = {"twin", "bob's", "a \"b\"; $c 'd' \\"})
  void aPairWithOneLabelStopsJsseUntilTheRemedyIsFollowed(String label) throws Exception {
    String generate =
        "cloudhsm-cli key generate-asymmetric-pair ec --curve prime256v1 --public-label \"$0\""
            + " --private-label \"$0\"";
    run(new byte[0], "sh", "-c", generate, label);
    KeyStore store = keyStore(logIn(new CloudHsmProvider()));
    KeyManagerFactory factory = KeyManagerFactory.getInstance("SunX509");
    String message =
        assertThrows(UnrecoverableKeyException.class, () -> factory.init(store, null)).getMessage();
    assertTrue(message.contains("2 match the label \"" + label + "\""), message);
    String remedy = message.substring(message.indexOf("cloudhsm-cli"));
    run(new byte[0], "sh", "-c", remedy.replace("NEW_LABEL", "public" + label.length()));
    factory.init(store, null);
    assertInstanceOf(PrivateKey.class, store.getKey(label, null));
  }

  @Test
  void aMissingPasswordLosesNoCertificate() throws Exception {
    Certificate certificate = selfSigned("EC").getCertificate();
    // Certificates need no login.
    KeyStore store = keyStore(new CloudHsmProvider());
    store.setCertificateEntry("ca", certificate);
    ByteArrayOutputStream open = new ByteArrayOutputStream();
    store.store(open, null);
    ByteArrayOutputStream locked = new ByteArrayOutputStream();
    store.store(locked, PASSWORD);
    for (char[] password : new char[][] {null, PASSWORD}) {
      store.load(new ByteArrayInputStream(open.toByteArray()), password);
      assertEquals(certificate, store.getCertificate("ca"));
    }
    store.load(new ByteArrayInputStream(locked.toByteArray()), null);
    assertThrows(KeyStoreException.class, () -> store.setCertificateEntry("other", certificate));
    assertThrows(IOException.class, () -> store.store(open, PASSWORD));
  }

  @Test
  void storeWithoutAPasswordKeepsTheOneThatTheFileHas() throws Exception {
    char[] wrong = "wrong".toCharArray();
    KeyStore store = keyStore(new CloudHsmProvider());
    store.load(null, PASSWORD);
    store.setCertificateEntry("ca", selfSigned("EC").getCertificate());
    // First a new store, and then one that the password has opened.
    for (int round = 0; round < 2; round++) {
      byte[] file = stored(store, null);
      assertThrows(IOException.class, () -> store.load(new ByteArrayInputStream(file), wrong));
      store.load(new ByteArrayInputStream(file), PASSWORD);
      assertTrue(store.isCertificateEntry("ca"));
    }
    // The empty password removes it. Any password opens such a file, and does not become its own.
    store.load(new ByteArrayInputStream(stored(store, new char[0])), wrong);
    store.load(new ByteArrayInputStream(stored(store, null)), null);
    assertTrue(store.isCertificateEntry("ca"));
  }

  @Test
  void aFailedStoreMakesNoTokenKey() throws Exception {
    KeyStoreWithAttributes store = keyStore(logIn(new CloudHsmProvider()));
    for (String alias : List.of("unstored 1", "unstored 2", "unstored 3")) {
      store.setKeyEntry(alias, softwareKey("AES"), null, null);
    }
    OutputStream closed = OutputStream.nullOutputStream();
    closed.close();
    assertThrows(IOException.class, () -> store.store(closed, PASSWORD));
    ((SecretKey) store.getKey(attributes(KeyAttribute.LABEL, "unstored 2"))).destroy();
    String message = assertThrows(IOException.class, () -> store.store(null, null)).getMessage();
    assertTrue(message.contains("unstored 2"), message);
    assertFalse(
        keyStore(HSM).containsAlias("unstored 1") || keyStore(HSM).containsAlias("unstored 3"));
  }

  @Test
  void storeMakesTokenKeysAndWritesAnOrdinaryFile() throws Exception {
    KeyStore.PrivateKeyEntry entry = selfSigned("RSA");
    KeyStore store = keyStore(HSM);
    store.setKeyEntry("Web Ä", entry.getPrivateKey(), PASSWORD, entry.getCertificateChain());
    SecretKey secret = generateAes(HSM, KeyAttribute.LABEL, "stored");
    Key sameKey = store.getKey("stored", null);
    store.setEntry("stored", new KeyStore.SecretKeyEntry(secret), null);
    store.setCertificateEntry("ca", entry.getCertificate());
    KeyStore other = keyStore(logIn(new CloudHsmProvider()));
    assertFalse(other.containsAlias("Web Ä") || other.containsAlias("stored"));
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    store.store(file, PASSWORD);
    assertEquals(sameKey, store.getKey("stored", null));
    assertEquals(32, valueOf(sameKey).length);

    other.load(new ByteArrayInputStream(file.toByteArray()), PASSWORD);
    assertTrue(other.isKeyEntry("stored") && other.isCertificateEntry("ca"));
    assertArrayEquals(entry.getCertificateChain(), other.getCertificateChain("Web Ä"));
    assertInstanceOf(RSAPrivateCrtKey.class, other.getKey("Web Ä", null));
    other.deleteEntry("ca");
    assertFalse(other.containsAlias("ca"));
    assertThrows(
        IOException.class,
        () -> other.load(new ByteArrayInputStream(file.toByteArray()), "wrong".toCharArray()));

    KeyStore plain = KeyStore.getInstance("PKCS12");
    plain.load(new ByteArrayInputStream(file.toByteArray()), PASSWORD);
    assertEquals(Set.of("57656220c384", "6361"), new HashSet<>(Collections.list(plain.aliases())));
    KeyStore.PrivateKeyEntry placeholder =
        (KeyStore.PrivateKeyEntry)
            plain.getEntry("57656220c384", new KeyStore.PasswordProtection(PASSWORD));
    assertEquals(
        BigInteger.ONE, ((RSAPrivateKey) placeholder.getPrivateKey()).getPrivateExponent());
  }

  @ParameterizedTest
  @CsvSource({"RSA,TLSv1.3", "RSA,TLSv1.2", "EC,TLSv1.3", "EC,TLSv1.2", "ED25519,TLSv1.3"})
  void jsseAuthenticatesBothSidesWithAKeyInTheHsms(String algorithm, String protocol)
      throws Exception {
    KeyStore.PrivateKeyEntry entry = selfSigned(algorithm);
    KeyStore store = keyStore(logIn(new CloudHsmProvider()));
    Security.removeProvider("CloudHSM");
    Security.addProvider(store.getProvider());
    try {
      store.setEntry("tls", entry, null);
      SSLContext context = context(store, entry.getCertificate(), protocol);
      try (SSLServerSocket server =
              (SSLServerSocket)
                  context
                      .getServerSocketFactory()
                      .createServerSocket(0, 1, InetAddress.getLoopbackAddress());
          Socket client =
              context
                  .getSocketFactory()
                  .createSocket(server.getInetAddress(), server.getLocalPort())) {
        server.setNeedClientAuth(true);
        FutureTask<String> served =
            new FutureTask<>(
                () -> {
                  try (SSLSocket accepted = (SSLSocket) server.accept()) {
                    accepted.getOutputStream().write(42);
                    return accepted.getSession().getProtocol();
                  }
                });
        new Thread(served).start();
        assertEquals(42, client.getInputStream().read());
        assertEquals(protocol, served.get());
      }
    } finally {
      Security.removeProvider("CloudHSM");
      Security.addProvider(HSM);
    }
  }

  private static byte[] stored(KeyStore store, char[] password) throws Exception {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    store.store(file, password);
    return file.toByteArray();
  }

  private static SSLContext context(KeyStore keys, Certificate trusted, String protocol)
      throws Exception {
    KeyManagerFactory keyManagers =
        KeyManagerFactory.getInstance(protocol.endsWith("3") ? "SunX509" : "PKIX");
    keyManagers.init(keys, PASSWORD);
    KeyStore anchors = KeyStore.getInstance("PKCS12");
    anchors.load(null, null);
    anchors.setCertificateEntry("anchor", trusted);
    TrustManagerFactory trustManagers = TrustManagerFactory.getInstance("PKIX");
    trustManagers.init(anchors);
    SSLContext context = SSLContext.getInstance(protocol);
    context.init(keyManagers.getKeyManagers(), trustManagers.getTrustManagers(), null);
    return context;
  }

  private KeyStore.PrivateKeyEntry selfSigned(String algorithm) throws Exception {
    KeyPair pair = softwarePair(algorithm.replace("ED", "Ed"));
    Path key = Files.write(directory.resolve("key"), pair.getPrivate().getEncoded());
    byte[] pem =
        run("openssl req -x509 -subj /CN=localhost -keyform DER -key " + key).getBytes(UTF_8);
    Certificate certificate =
        CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(pem));
    return new KeyStore.PrivateKeyEntry(pair.getPrivate(), new Certificate[] {certificate});
  }
}
