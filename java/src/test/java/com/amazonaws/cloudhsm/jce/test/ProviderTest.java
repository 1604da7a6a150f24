package com.amazonaws.cloudhsm.jce.test;

import static com.amazonaws.cloudhsm.jce.test.Fixtures.HSM;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.bytes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.cipher;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generateAes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.imported;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.keyStore;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.logIn;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.pin;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.providerWith;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.run;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.sign;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwareKey;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwarePair;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.verify;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.amazonaws.cloudhsm.jce.jni.AuthenticationStrategy;
import com.amazonaws.cloudhsm.jce.jni.UserType;
import com.amazonaws.cloudhsm.jce.jni.exception.AccountAlreadyLoggedInException;
import com.amazonaws.cloudhsm.jce.jni.exception.AccountLockedException;
import com.amazonaws.cloudhsm.jce.jni.exception.AuthenticationException;
import com.amazonaws.cloudhsm.jce.jni.exception.AuthenticationExceptionCause;
import com.amazonaws.cloudhsm.jce.jni.exception.FailedLoginException;
import com.amazonaws.cloudhsm.jce.jni.exception.InternalException;
import com.amazonaws.cloudhsm.jce.jni.exception.ProviderInitializationException;
import com.amazonaws.cloudhsm.jce.provider.CloudHsmCluster;
import com.amazonaws.cloudhsm.jce.provider.CloudHsmLoggingConfig;
import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;
import com.amazonaws.cloudhsm.jce.provider.CloudHsmProviderConfig;
import com.amazonaws.cloudhsm.jce.provider.CloudHsmServer;
import com.amazonaws.cloudhsm.jce.provider.OptionalParameters;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.authentication.AuthenticationStrategyCallback;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.Signature;
import java.security.SignatureException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import javax.crypto.Cipher;
import javax.crypto.KeyGenerator;
import javax.crypto.SecretKey;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.UnsupportedCallbackException;
import javax.security.auth.login.LoginException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** Logins, configuration, several clusters, threads and resources. */
class ProviderTest {
  @Test
  void anExplicitLoginLastsUntilTheLogout() throws Exception {
    CloudHsmProvider provider = new CloudHsmProvider();
    KeyStore store = keyStore(provider);
    assertEquals(
        AuthenticationExceptionCause.UNAUTHENTICATED,
        assertThrows(AuthenticationException.class, () -> store.getKey("any", null))
            .getCloudHsmExceptionCause());
    for (String wrong : List.of("app:password2", "nobody:password1", "app", "app:", ":")) {
      assertTrue(
          assertThrows(FailedLoginException.class, () -> provider.login(null, pin(wrong)), wrong)
              .getMessage()
              .startsWith("Incorrect credentials"));
    }
    provider.setCallbackHandler(
        callbacks -> {
          for (Callback callback : callbacks) {
            if (!(callback instanceof AuthenticationStrategyCallback strategy)) {
              throw new UnsupportedCallbackException(callback);
            }
            strategy.setAuthenticationStrategy(
                AuthenticationStrategy.createUsernamePasswordStrategy(
                    UserType.CRYPTO_USER, "app", "password1".toCharArray()));
          }
        });
    provider.login(null, null);
    assertTrue(
        assertThrows(AccountAlreadyLoggedInException.class, () -> logIn(provider))
            .getMessage()
            .contains("already logged in"));
    generateAes(provider, KeyAttribute.LABEL, "ephemeral");
    SecretKey token = generateAes(provider, KeyAttribute.TOKEN, true);
    provider.logout();
    assertThrows(AuthenticationException.class, () -> generateAes(provider));
    logIn(provider);
    assertNull(store.getKey("ephemeral", null));
    token.destroy();
  }

  @Test
  void propertiesLogInImplicitly() throws Exception {
    CloudHsmProvider provider =
        providerWith(Map.of("HSM_USER", "app", "HSM_PASSWORD", "password1"));
    assertNotNull(generateAes(provider));
    assertThrows(IllegalStateException.class, () -> logIn(provider));
    FailedLoginException refused =
        assertThrows(
            FailedLoginException.class,
            () -> providerWith(Map.of("HSM_USER", "app", "HSM_PASSWORD", "password2")));
    assertTrue(refused.getMessage().endsWith(": Incorrect authentication credentials."));
    assertEquals(
        "The credentials come from the system property HSM_USER and the system property"
            + " HSM_PASSWORD",
        refused.getSuppressed()[0].getMessage());
    Executable missing = () -> providerWith(Map.of("CLOUDHSM_CONFIG_FILENAME", "/missing.cfg"));
    assertTrue(
        assertThrows(ProviderInitializationException.class, missing)
            .getMessage()
            .contains("/missing.cfg"));
  }

  @Test
  void wrongPasswordsLockAUserOut() throws Exception {
    run(
        new byte[0],
        "sh",
        "-c",
        "CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1 cloudhsm-cli user create --username"
            + " locked --role crypto-user --password password1");
    CloudHsmProvider provider = new CloudHsmProvider();
    for (int i = 0; i < 6; i++) {
      assertThrows(LoginException.class, () -> provider.login(null, pin("locked:password2")));
    }
    assertThrows(AccountLockedException.class, () -> provider.login(null, pin("locked:password1")));
  }

  @Test
  void aSecondClusterHasItsOwnKeysLoginAndRules() throws Exception {
    Path file = Path.of(System.getenv("FIPS_CONFIG_FILENAME"));
    String json = Files.readString(file);
    CloudHsmServer server =
        CloudHsmServer.builder()
            .withHostIP(json.replaceAll("(?s).*\"hostname\": \"(.*?)\".*", "$1"))
            .withPort(Integer.parseInt(json.replaceAll("(?s).*\"port\": (\\d+).*", "$1")))
            .build();
    CloudHsmCluster.Builder cluster =
        CloudHsmCluster.builder()
            .withClusterUniqueIdentifier("fips")
            .withClusterType("hsm2m")
            .withServer(server)
            .withHsmCAFilePath(file.resolveSibling("customerCA.crt").toString())
            .withOptions(OptionalParameters.VALIDATE_KEY_AT_INIT, false);
    CloudHsmProviderConfig.Builder config =
        CloudHsmProviderConfig.builder()
            .withCloudHsmLogging(CloudHsmLoggingConfig.builder().withLogLevel("warn").build());
    Provider checked = logIn(new CloudHsmProvider(config.withCluster(cluster.build()).build()));
    assertTrue(
        assertThrows(InternalException.class, () -> generateAes(checked, KeyAttribute.TOKEN, true))
            .getMessage()
            .contains("availability"));

    CloudHsmProvider fips =
        new CloudHsmProvider(
            config
                .withCluster(
                    cluster.withOptions(OptionalParameters.KEY_AVAILABILITY_CHECK, false).build())
                .build());
    assertEquals("fips", fips.getName());
    assertThrows(AuthenticationException.class, () -> generateAes(fips));
    SecretKey key =
        generateAes(logIn(fips), KeyAttribute.TOKEN, true, KeyAttribute.LABEL, "in fips");
    assertNull(keyStore(HSM).getKey("in fips", null));
    assertThrows(
        InvalidKeyException.class,
        () -> cipher("AES/GCM/NoPadding", Cipher.ENCRYPT_MODE, key, null));
    assertTrue(
        assertThrows(InternalException.class, KeyGenerator.getInstance("DESede", fips)::generateKey)
            .getMessage()
            .contains("FIPS"));
    PrivateKey ec = KeyPairGenerator.getInstance("EC", fips).generateKeyPair().getPrivate();
    assertThrows(
        SignatureException.class,
        () -> sign(Signature.getInstance("SHA1withECDSA", fips), ec, bytes(1)));
    Cipher cbc = Cipher.getInstance("AES/CBC/NoPadding", fips);
    cbc.init(Cipher.ENCRYPT_MODE, key);
    assertEquals(64_000, cbc.doFinal(bytes(64_000)).length);
  }

  @Test
  void threadsShareKeysAndWrapEachOthersSessionKeys() throws Exception {
    SecretKey software = softwareKey("AES");
    SecretKey shared = imported(software);
    KeyPair pair = KeyPairGenerator.getInstance("EC", HSM).generateKeyPair();
    Callable<Void> work =
        () -> {
          for (int i = 1; i <= 10; i++) {
            SecretKey own = generateAes(HSM);
            byte[] wrapped =
                cipher("AESWrap/ECB/NoPadding", Cipher.WRAP_MODE, shared, null).wrap(own);
            Key revealed =
                cipher("AESWrap", Cipher.UNWRAP_MODE, software, null)
                    .unwrap(wrapped, "AES", Cipher.SECRET_KEY);
            assertArrayEquals(
                cipher("AES/ECB/PKCS5Padding", Cipher.ENCRYPT_MODE, revealed, null)
                    .doFinal(bytes(i)),
                cipher("AES/ECB/PKCS5Padding", Cipher.ENCRYPT_MODE, own, null).doFinal(bytes(i)));
            own.destroy();
            byte[] signature =
                sign(Signature.getInstance("SHA256withECDSA", HSM), pair.getPrivate(), bytes(i));
            assertTrue(
                verify(
                    Signature.getInstance("SHA256withECDSA", "SunEC"),
                    pair.getPublic(),
                    bytes(i),
                    signature));
          }
          return null;
        };
    ExecutorService threads = Executors.newFixedThreadPool(8);
    try {
      for (Future<Void> result : threads.invokeAll(Collections.nCopies(8, work))) {
        result.get();
      }
    } finally {
      threads.shutdown();
    }
  }

  @Test
  void aThreadWithASmallStackCanConnect() throws Exception {
    FutureTask<SecretKey> task = new FutureTask<>(() -> generateAes(logIn(new CloudHsmProvider())));
    new Thread(null, task, "small", 200 * 1024).start();
    assertNotNull(task.get());
  }

  /** The heap of {@code java/test} has a fixed size, and cannot hold this many buffers. */
  @Test
  void abandonedObjectsLeakNothing() throws Exception {
    SecretKey secret = generateAes(HSM);
    KeyPair pair = imported(softwarePair("Ed25519"));
    byte[] part = bytes(4096);
    long before = 0;
    for (int i = -10_000; i < 100_000; i++) {
      before = i == 0 ? residentKilobytes() : before;
      cipher("AES/GCM/NoPadding", Cipher.ENCRYPT_MODE, secret, null).update(part);
      Signature signature = Signature.getInstance("Ed25519", HSM);
      signature.initSign(pair.getPrivate());
      signature.update(part);
    }
    long growth = residentKilobytes() - before;
    assertTrue(growth < 20_000, growth + " kB");
    assertEquals(
        4096 + 16,
        cipher("AES/GCM/NoPadding", Cipher.ENCRYPT_MODE, secret, null).doFinal(part).length);
  }

  private static long residentKilobytes() throws IOException {
    return Long.parseLong(
        Files.readString(Path.of("/proc/self/status"))
            .replaceAll("(?s).*RssAnon:\\s*(\\d+).*", "$1"));
  }
}
