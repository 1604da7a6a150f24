package com.amazonaws.cloudhsm.jce.test;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.amazonaws.cloudhsm.jce.jni.exception.AddAttributeException;
import com.amazonaws.cloudhsm.jce.jni.exception.ProviderInitializationException;
import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;
import com.amazonaws.cloudhsm.jce.provider.KeyStoreWithAttributes;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMapBuilder;
import java.io.IOException;
import java.io.OutputStream;
import java.security.Key;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.PublicKey;
import java.security.Security;
import java.security.Signature;
import java.security.spec.AlgorithmParameterSpec;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import javax.crypto.Cipher;
import javax.crypto.KeyGenerator;
import javax.crypto.SecretKey;
import javax.crypto.SecretKeyFactory;
import javax.security.auth.callback.CallbackHandler;
import javax.security.auth.callback.PasswordCallback;
import javax.security.auth.login.LoginException;

/** The provider under test, and ways to get keys and independent results. */
final class Fixtures {
  /** A provider for the cluster of {@code hsmd exec}, logged in and installed last. */
  static final CloudHsmProvider HSM = install();

  private static final Map<String, KeyPair> SOFTWARE_PAIRS = new HashMap<>();

  private Fixtures() {}

  static CloudHsmProvider logIn(CloudHsmProvider provider) throws LoginException {
    provider.login(null, pin("app:password1"));
    return provider;
  }

  static CallbackHandler pin(String pin) {
    return callbacks ->
        Stream.of(callbacks)
            .filter(PasswordCallback.class::isInstance)
            .forEach(callback -> ((PasswordCallback) callback).setPassword(pin.toCharArray()));
  }

  /** Constructs a provider while these system properties are set. */
  static CloudHsmProvider providerWith(Map<String, String> properties) throws Exception {
    properties.forEach(System::setProperty);
    try {
      return new CloudHsmProvider();
    } finally {
      properties.keySet().forEach(System::clearProperty);
    }
  }

  /** Returns a map of alternating attributes and values. */
  static KeyAttributesMap attributes(Object... pairs) throws AddAttributeException {
    KeyAttributesMapBuilder builder = new KeyAttributesMapBuilder();
    for (int i = 0; i < pairs.length; i += 2) {
      builder.put((KeyAttribute) pairs[i], pairs[i + 1]);
    }
    return builder.build();
  }

  static SecretKey generateAes(Provider provider, Object... attributes) throws Exception {
    KeyGenerator generator = KeyGenerator.getInstance("AES", provider);
    generator.init(attributes(attributes));
    return generator.generateKey();
  }

  static KeyPair generatePair(String algorithm, AlgorithmParameterSpec spec) throws Exception {
    KeyPairGenerator generator = KeyPairGenerator.getInstance(algorithm, HSM);
    generator.initialize(spec);
    return generator.generateKeyPair();
  }

  /** Returns a pair that the JDK has generated, so that it can compute the expected results. */
  static KeyPair softwarePair(String algorithm) throws Exception {
    if (!SOFTWARE_PAIRS.containsKey(algorithm)) {
      KeyPairGenerator generator =
          KeyPairGenerator.getInstance(algorithm, algorithm.equals("RSA") ? "SunRsaSign" : "SunEC");
      generator.initialize(Map.of("RSA", 2048, "EC", 256, "Ed25519", 255).get(algorithm));
      SOFTWARE_PAIRS.put(algorithm, generator.generateKeyPair());
    }
    return SOFTWARE_PAIRS.get(algorithm);
  }

  static SecretKey softwareKey(String algorithm) throws Exception {
    return KeyGenerator.getInstance(algorithm, "SunJCE").generateKey();
  }

  static SecretKey imported(SecretKey key) throws Exception {
    return SecretKeyFactory.getInstance(key.getAlgorithm(), HSM).translateKey(key);
  }

  static KeyPair imported(KeyPair pair) throws Exception {
    KeyFactory factory = KeyFactory.getInstance(pair.getPublic().getAlgorithm(), HSM);
    return new KeyPair(
        (PublicKey) factory.translateKey(pair.getPublic()),
        (PrivateKey) factory.translateKey(pair.getPrivate()));
  }

  static KeyStoreWithAttributes keyStore(Provider provider) throws Exception {
    KeyStoreWithAttributes store = KeyStoreWithAttributes.getInstance("CloudHSM", provider);
    store.load(null, null);
    return store;
  }

  /** Returns a cipher of the HSMs if the key is theirs, and otherwise one of the JDK. */
  static Cipher cipher(String name, int mode, Key key, AlgorithmParameterSpec spec)
      throws Exception {
    Cipher cipher =
        Cipher.getInstance(
            name, key.getClass().getName().startsWith("com.amazonaws") ? "CloudHSM" : "SunJCE");
    cipher.init(mode, key, spec);
    return cipher;
  }

  static byte[] sign(Signature signature, PrivateKey key, byte[] message) throws Exception {
    signature.initSign(key);
    signature.update(message);
    return signature.sign();
  }

  static boolean verify(Signature signature, PublicKey key, byte[] message, byte[] value)
      throws Exception {
    signature.initVerify(key);
    signature.update(message);
    return signature.verify(value);
  }

  static byte[] bytes(int length) {
    byte[] bytes = new byte[length];
    new Random(length).nextBytes(bytes);
    return bytes;
  }

  static String hex(byte[] bytes) {
    return HexFormat.of().formatHex(bytes);
  }

  /** Runs a program that must succeed, and returns its output. */
  static byte[] run(byte[] input, String... command) throws Exception {
    Process process = new ProcessBuilder(command).start();
    try (OutputStream stdin = process.getOutputStream()) {
      stdin.write(input);
    }
    byte[] output = process.getInputStream().readAllBytes();
    String errors = new String(process.getErrorStream().readAllBytes(), UTF_8);
    assertEquals(0, process.waitFor(), List.of(command) + errors + new String(output, UTF_8));
    return output;
  }

  /** Runs a command line whose words have no spaces. */
  static String run(String line) throws Exception {
    return new String(run(new byte[0], line.split(" ")), UTF_8);
  }

  static byte[] opensslCmac(SecretKey key, byte[] message) throws Exception {
    return run(
        message,
        "openssl",
        "mac",
        "-binary",
        "-cipher",
        "AES-256-CBC",
        "-macopt",
        "hexkey:" + hex(key.getEncoded()),
        "CMAC");
  }

  /** Asserts that a secret key in the HSMs has this value, by wrapping it for the JDK. */
  static void assertValue(byte[] expected, Key key) throws Exception {
    assertArrayEquals(expected, valueOf(key));
  }

  static byte[] valueOf(Key key) throws Exception {
    SecretKey wrapping = softwareKey("AES");
    byte[] wrapped =
        cipher("AESWrap/ECB/ZeroPadding", Cipher.WRAP_MODE, imported(wrapping), null).wrap(key);
    return cipher("AES/KWP/NoPadding", Cipher.DECRYPT_MODE, wrapping, null).doFinal(wrapped);
  }

  private static CloudHsmProvider install() {
    try {
      CloudHsmProvider provider = logIn(new CloudHsmProvider());
      Security.addProvider(provider);
      return provider;
    } catch (IOException | ProviderInitializationException | LoginException e) {
      throw new IllegalStateException("Run the tests with java/test", e);
    }
  }
}
