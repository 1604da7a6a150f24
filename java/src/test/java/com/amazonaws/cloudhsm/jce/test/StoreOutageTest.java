package com.amazonaws.cloudhsm.jce.test;

import static com.amazonaws.cloudhsm.jce.test.Fixtures.attributes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.bytes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generateAes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.keyStore;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.logIn;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.run;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.amazonaws.cloudhsm.jce.jni.exception.ProviderException;
import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyPairAttributesMap;
import java.io.IOException;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.util.stream.IntStream;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Session keys become token keys while HSMs fail. Server 0 has the session keys. */
class StoreOutageTest {
  private CloudHsmProvider provider;
  private KeyStore store;

  @BeforeEach
  void connect() throws Exception {
    provider = logIn(new CloudHsmProvider());
    store = keyStore(provider);
  }

  @AfterEach
  void disconnect() throws Exception {
    run("hsmd fault server all is back");
    provider.logout();
  }

  @Test
  void twoOfThreeHsmsSuffice() throws Exception {
    SecretKey first = set("first-of-two");
    SecretKey second = set("second-of-two");
    run("hsmd fault server 2 is down");
    store.store(null, null);
    run("hsmd fault server all is back");
    assertStored("first-of-two", first);
    assertStored("second-of-two", second);
  }

  /** A fault's count must denote the same request in every release. */
  @Test
  void anHsmThatGetsACopyServesFourRequests() throws Exception {
    SecretKey key = set("counted");
    String fault = "server 1 dies after 4";
    run("hsmd fault " + fault);
    store.store(null, null);
    assertFalse(hasFired(fault));

    assertTrue(store.containsAlias("counted"));
    assertTrue(hasFired(fault));
    run("hsmd fault server all is back");
    assertStored("counted", key);
  }

  @Test
  void tooFewHsmsGetNoTokenKeyUntilALaterStore() throws Exception {
    SecretKey key = set("postponed");
    run("hsmd fault server 1 is down");
    run("hsmd fault server 2 is down");
    assertThrows(ProviderException.class, () -> store.store(null, null));
    run("hsmd fault server all is back");
    assertFalse(isTokenKey("postponed"));

    store.store(null, null);
    assertStored("postponed", key);
  }

  @ParameterizedTest
  @MethodSource("requestCounts")
  void aLaterStoreMakesTheMissingCopy(int requests) throws Exception {
    String alias = "copied-" + requests;
    SecretKey key = set(alias);
    run("hsmd fault server 2 is down");
    storeDespite("server 1 dies after " + requests);
    store.store(null, null);
    assertStored(alias, key);
  }

  @ParameterizedTest
  @MethodSource("requestCounts")
  void aKeyThatOutlivesTheFailureOfItsHsmKeepsItsObject(int requests) throws Exception {
    String alias = "survivor-" + requests;
    SecretKey key = set(alias);
    storeDespite("server 0 dies after " + requests);
    if (isTokenKey(alias)) {
      store.store(null, null);
      assertStored(alias, key);
    } else {
      assertThrows(IOException.class, () -> store.store(null, null));
    }
  }

  @ParameterizedTest
  @MethodSource("requestCounts")
  void aFailedGenerationLeavesNoKey(int requests) throws Exception {
    String alias = "half-" + requests;
    KeyPairGenerator generator = KeyPairGenerator.getInstance("EC", provider);
    generator.initialize(
        new KeyPairAttributesMap(
            attributes(KeyAttribute.LABEL, alias + ".pub"),
            attributes(KeyAttribute.LABEL, alias, KeyAttribute.TOKEN, true)));
    run("hsmd fault server 2 is down");
    run("hsmd fault server 1 dies after " + requests);
    boolean isGenerated = true;
    try {
      generator.generateKeyPair();
    } catch (ProviderException e) {
      isGenerated = false;
    }

    // Server 1 may have a copy whose deletion it has yet to replicate, so only server 0 is asked.
    run("hsmd fault server 1 is down");
    assertEquals(isGenerated, isTokenKey(alias));
    run("hsmd fault server all is back");
    if (isGenerated) {
      ((PrivateKey) store.getKey(alias, null)).destroy();
    }
  }

  /** Returns enough counts for a fault to hit each request with which a key becomes a token key. */
  static IntStream requestCounts() {
    return IntStream.range(0, 12);
  }

  private SecretKey set(String alias) throws Exception {
    SecretKey key = generateAes(provider, KeyAttribute.LABEL, alias);
    store.setKeyEntry(alias, key, null, null);
    return key;
  }

  /** Calls {@code store} during a fault, and then ends all faults. */
  private void storeDespite(String fault) throws Exception {
    run("hsmd fault " + fault);
    try {
      store.store(null, null);
    } catch (ProviderException e) {
      // Whether the call fails depends on the request that the fault hits.
    }
    run("hsmd fault server all is back");
  }

  /** Asserts that the application's object is a usable token key, and deletes the key. */
  private void assertStored(String alias, SecretKey key) throws Exception {
    assertTrue(isTokenKey(alias));
    assertEquals(key, store.getKey(alias, null));
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding", provider);
    cipher.init(Cipher.ENCRYPT_MODE, key);
    assertEquals(17, cipher.doFinal(bytes(1)).length);
    key.destroy();
  }

  private static boolean hasFired(String fault) throws Exception {
    return new ProcessBuilder("hsmd", "fault", "--fired", fault).start().waitFor() == 0;
  }

  /** Returns whether another program finds a token key with this label. */
  private static boolean isTokenKey(String alias) throws Exception {
    String keys = run("cloudhsm-cli key list --filter attr.token=true attr.label=" + alias);
    return keys.contains(alias);
  }
}
