package com.amazonaws.cloudhsm.jce.test;

import static com.amazonaws.cloudhsm.jce.test.Fixtures.HSM;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.attributes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.bytes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generateAes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.imported;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.keyStore;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.logIn;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.run;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.sign;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwarePair;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.verify;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.amazonaws.cloudhsm.jce.jni.exception.InternalException;
import com.amazonaws.cloudhsm.jce.jni.exception.ProviderException;
import com.amazonaws.cloudhsm.jce.jni.exception.ProviderInitializationException;
import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;
import com.amazonaws.cloudhsm.jce.provider.KeyStoreWithAttributes;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyPairAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyReferenceSpec;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.Provider;
import java.security.Signature;
import java.util.List;
import javax.crypto.Cipher;
import javax.crypto.SecretKey;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

/** An outage is an exception, and never looks like a wrong signature or a missing key. */
class OutageTest {
  @AfterEach
  void endFaults() throws Exception {
    run("hsmd fault server all is back");
  }

  @Test
  void onlyASearchThatNamesAKeyMustConfirmItsAbsence() throws Exception {
    KeyStoreWithAttributes store = keyStore(logIn(new CloudHsmProvider()));
    run("hsmd fault server 1 is down");
    run("hsmd fault server 2 is down");
    assertEquals(List.of(), store.getKeys(attributes(KeyAttribute.SIZE, 1)));
    assertThrows(ProviderException.class, () -> store.getKey("absent", null));
    assertThrows(
        ProviderException.class, () -> store.getKeys(attributes(KeyAttribute.ID, bytes(9))));
    assertThrows(ProviderException.class, () -> store.getKey(KeyReferenceSpec.getInstance(5)));
  }

  @Test
  void everyOperationThrowsAndThenRecovers() throws Exception {
    Provider provider = logIn(new CloudHsmProvider());
    KeyStore store = keyStore(provider);
    SecretKey secret =
        generateAes(provider, KeyAttribute.TOKEN, true, KeyAttribute.LABEL, "outage");
    generateAes(provider, KeyAttribute.LABEL, "lost");
    KeyPairGenerator generator = KeyPairGenerator.getInstance("EC", provider);
    generator.initialize(
        new KeyPairAttributesMap(
            attributes(KeyAttribute.TOKEN, true), attributes(KeyAttribute.TOKEN, true)));
    KeyPair pair = generator.generateKeyPair();
    Signature ecdsa = Signature.getInstance("SHA256withECDSA", provider);
    byte[] signature = sign(ecdsa, pair.getPrivate(), bytes(1));
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding", provider);
    cipher.init(Cipher.ENCRYPT_MODE, secret);
    List<Executable> operations =
        List.of(
            () -> assertTrue(verify(ecdsa, pair.getPublic(), bytes(1), signature)),
            () -> assertEquals(secret, store.getKey("outage", null)),
            () -> assertNull(store.getKey("lost", null)),
            () -> assertTrue(store.containsAlias("outage")),
            () -> assertEquals(17, cipher.doFinal(bytes(1)).length),
            () -> generateAes(provider),
            secret::destroy);

    run("hsmd fault server all is down");
    for (Executable operation : operations) {
      assertTrue(
          assertThrows(ProviderException.class, operation)
              .getMessage()
              .startsWith("The underlying Provider connection was lost"));
    }
    assertThrows(ProviderInitializationException.class, CloudHsmProvider::new);
    endFaults();
    operations.forEach(Assertions::assertDoesNotThrow);
  }

  @Test
  void aKeyIsMissingOnlyIfEnoughHsmsSaySo() throws Exception {
    KeyStore store = keyStore(logIn(new CloudHsmProvider()));
    run("hsmd fault server 0 is down");
    assertNull(store.getKey("absent", null));
    run("hsmd fault server 1 is down");
    assertThrows(ProviderException.class, () -> store.getKey("absent", null));
  }

  @Test
  void aSearchDoesNotDisableAWorkingKey() throws Exception {
    Provider provider = logIn(new CloudHsmProvider());
    KeyStore store = keyStore(provider);
    SecretKey key = generateAes(provider, KeyAttribute.TOKEN, true, KeyAttribute.LABEL, "working");
    run("hsmd fault server 1 is down");
    run("hsmd fault server 2 is down");

    assertTrue(store.containsAlias("working"));
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding", provider);
    cipher.init(Cipher.ENCRYPT_MODE, key);
    assertEquals(17, cipher.doFinal(bytes(1)).length);
    endFaults();
    key.destroy();
  }

  @Test
  void throttlingIsAnInternalException() throws Exception {
    KeyPair pair = imported(softwarePair("EC"));
    run("hsmd fault server all is busy");
    Executable verify =
        () ->
            verify(
                Signature.getInstance("SHA256withECDSA", HSM),
                pair.getPublic(),
                bytes(1),
                sign(
                    Signature.getInstance("SHA256withECDSA", "SunEC"),
                    softwarePair("EC").getPrivate(),
                    bytes(1)));
    assertEquals(
        "Unexpected error with the Provider: The HSM could not queue the request for processing.",
        assertThrows(InternalException.class, verify).getMessage());
  }
}
