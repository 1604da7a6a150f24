package com.amazonaws.cloudhsm.jce.test;

import static com.amazonaws.cloudhsm.jce.test.Fixtures.bytes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.hex;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.keyStore;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.logIn;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.run;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwareKey;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwarePair;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;

import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.Key;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.Security;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import javax.crypto.spec.SecretKeySpec;
import javax.security.auth.Destroyable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Makes the same random calls on the key store and on the JDK's. A call must have the same effect
 * on both, or throw and have none. The variable SEEDS sets the number of sequences.
 */
class KeyStoreSequenceTest {
  private static final char[] PASSWORD = "changeit".toCharArray();
  private static final int CALLS = 40;

  private static CloudHsmProvider provider;
  private static Certificate ca;
  private static Certificate leaf;

  private final List<String> history = new ArrayList<>();
  private Random random;
  private List<String> aliases;
  private KeyStore ours;
  private char[] filePassword;
  private KeyStore jdk;

  @BeforeAll
  static void connectAndIssue(@TempDir Path directory) throws Exception {
    provider = logIn(new CloudHsmProvider());
    Path key = Files.write(directory.resolve("key"), softwarePair("EC").getPrivate().getEncoded());
    Path root = directory.resolve("ca");
    ca = issue(key, root, "/CN=ca");
    leaf = issue(key, directory.resolve("leaf"), "/CN=leaf -CA " + root + " -CAkey " + key);
  }

  static IntStream seeds() {
    return IntStream.range(0, Integer.parseInt(System.getenv().getOrDefault("SEEDS", "8")));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void eachCallTakesEffectOrThrows(int seed) throws Exception {
    // Small seeds begin with similar numbers.
    random = new Random(new Random(seed).nextLong());
    aliases = Stream.of("a", "b ", "ç:d").map(name -> "sequence " + seed + " " + name).toList();
    ours = keyStore(provider);
    jdk = KeyStore.getInstance("PKCS12");
    jdk.load(null, null);
    for (int call = 0; call < CALLS; call++) {
      String alias = aliases.get(random.nextInt(aliases.size()));
      switch (random.nextInt(10)) {
        case 0, 1, 2 -> setForeignKey(alias);
        case 3, 4 -> setOwnKey(alias);
        case 5 -> setCertificate(alias);
        case 6 -> call("delete " + alias, jdk.isKeyEntry(alias), store -> store.deleteEntry(alias));
        case 7 -> destroy(alias);
        default -> storeAndLoad();
      }
      assertEquals(contents(jdk), contents(ours), history::toString);
    }
    for (String alias : aliases) {
      destroy(alias);
    }
  }

  /** AWS's key store replaces no entry with another key, and an HSM takes no AES key of 5 bytes. */
  private void setForeignKey(String alias) throws Exception {
    Key tooShort = new SecretKeySpec(bytes(5), "AES");
    Key key =
        oneOf(
            softwareKey("AES"),
            softwarePair("EC").getPrivate(),
            softwarePair("EC").getPrivate(),
            tooShort);
    setKey(alias, key, key, jdk.containsAlias(alias) || key == tooShort);
  }

  private void setOwnKey(String alias) throws Exception {
    String label = random.nextInt(4) == 0 ? aliases.get(0) : alias;
    if (jdk.isKeyEntry(label)) {
      setKey(alias, ours.getKey(label, null), jdk.getKey(label, PASSWORD), !label.equals(alias));
    }
  }

  private void setKey(String alias, Key ourKey, Key jdkKey, boolean isRefused) throws Exception {
    // The last but one is in the wrong order.
    Certificate[] chain = oneOf(chain(ca), chain(leaf), chain(leaf, ca), chain(ca, leaf), null);
    char[] password = oneOf(PASSWORD, null);
    boolean asEntry = random.nextBoolean();
    call(
        "set %s to %s with %s".formatted(alias, jdkKey.getAlgorithm(), subjects(chain)),
        isRefused,
        store -> {
          Key key = store == ours ? ourKey : jdkKey;
          // The JDK's needs a password for every key.
          char[] protection = store == ours ? password : PASSWORD;
          if (!asEntry || (chain == null && key instanceof PrivateKey)) {
            store.setKeyEntry(alias, key, protection, chain);
            return;
          }
          store.setEntry(
              alias,
              key instanceof PrivateKey privateKey
                  ? new KeyStore.PrivateKeyEntry(privateKey, chain)
                  : new KeyStore.SecretKeyEntry((SecretKey) key),
              new KeyStore.PasswordProtection(protection));
        });
  }

  private void setCertificate(String alias) throws Exception {
    Certificate certificate = oneOf(ca, leaf);
    Call call =
        oneOf(
            store -> store.setCertificateEntry(alias, certificate),
            store ->
                store.setEntry(alias, new KeyStore.TrustedCertificateEntry(certificate), null));
    call("trust " + alias, jdk.containsAlias(alias), call);
  }

  /** Deletes an entry in AWS's way: first the key, and then its certificates. */
  private void destroy(String alias) throws Exception {
    history.add("destroy " + alias);
    if (ours.getKey(alias, null) instanceof Destroyable key) {
      key.destroy();
    }
    ours.deleteEntry(alias);
    jdk.deleteEntry(alias);
  }

  /** Only what was stored outlives the login. */
  private void storeAndLoad() throws Exception {
    char[] password = oneOf(PASSWORD, null, new char[0]);
    history.add("store with " + Arrays.toString(password));
    InputStream file = stored(ours, password);
    provider.logout();
    ours = keyStore(logIn(provider));
    filePassword = password == null ? filePassword : password;
    ours.load(file, filePassword);
    jdk.load(stored(jdk, PASSWORD), PASSWORD);
  }

  /** Makes a call on both. Ours must refuse it if AWS's rules or the JDK do, and only then. */
  private void call(String description, boolean isRefused, Call call) throws Exception {
    history.add(description);
    Exception refusal = refusal(call, ours);
    if (isRefused || refusal(call, jdk) != null) {
      assertNotNull(refusal, history::toString);
    } else {
      assertNull(refusal, history::toString);
    }
  }

  private static Exception refusal(Call call, KeyStore store) {
    try {
      call.on(store);
      return null;
    } catch (GeneralSecurityException | IllegalArgumentException e) {
      return e;
    }
  }

  /** Returns all that a store's methods tell of the aliases. */
  private List<String> contents(KeyStore store) throws Exception {
    List<String> listed = Collections.list(store.aliases());
    List<String> contents = new ArrayList<>();
    for (String alias : aliases) {
      Key key = store.getKey(alias, PASSWORD);
      KeyStore.Entry entry =
          store.getEntry(alias, key == null ? null : new KeyStore.PasswordProtection(PASSWORD));
      contents.add(
          Arrays.asList(
                  listed.contains(alias),
                  store.containsAlias(alias),
                  store.isKeyEntry(alias),
                  store.isCertificateEntry(alias),
                  store.entryInstanceOf(alias, KeyStore.PrivateKeyEntry.class),
                  store.entryInstanceOf(alias, KeyStore.SecretKeyEntry.class),
                  store.entryInstanceOf(alias, KeyStore.TrustedCertificateEntry.class),
                  store.getCreationDate(alias) != null,
                  entry == null ? null : entry.getClass().getSimpleName(),
                  subjects(chain(store.getCertificate(alias))),
                  subjects(store.getCertificateChain(alias)),
                  key instanceof SecretKey secret ? checkValue(store, secret) : key != null)
              .toString());
    }
    return contents;
  }

  private String checkValue(KeyStore store, SecretKey key) throws Exception {
    Provider owner = store == ours ? provider : Security.getProvider("SunJCE");
    Cipher cipher = Cipher.getInstance("AES/ECB/NoPadding", owner);
    cipher.init(Cipher.ENCRYPT_MODE, key);
    return hex(cipher.doFinal(new byte[16]));
  }

  private static List<String> subjects(Certificate[] chain) {
    return chain == null
        ? null
        : Stream.of(chain)
            .map(
                one ->
                    one instanceof X509Certificate x509
                        ? x509.getSubjectX500Principal().getName()
                        : "")
            .toList();
  }

  private static Certificate[] chain(Certificate... certificates) {
    return certificates;
  }

  private static InputStream stored(KeyStore store, char[] password) throws Exception {
    ByteArrayOutputStream file = new ByteArrayOutputStream();
    store.store(file, password);
    return new ByteArrayInputStream(file.toByteArray());
  }

  private static Certificate issue(Path key, Path file, String subject) throws Exception {
    run("openssl req -x509 -keyform DER -key " + key + " -out " + file + " -subj " + subject);
    return CertificateFactory.getInstance("X.509")
        .generateCertificate(new ByteArrayInputStream(Files.readAllBytes(file)));
  }

  @SafeVarargs
  private <T> T oneOf(T... choices) {
    return choices[random.nextInt(choices.length)];
  }

  private interface Call {
    void on(KeyStore store) throws GeneralSecurityException;
  }
}
