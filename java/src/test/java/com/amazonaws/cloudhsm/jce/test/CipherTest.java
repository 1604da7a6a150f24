package com.amazonaws.cloudhsm.jce.test;

import static com.amazonaws.cloudhsm.jce.test.Fixtures.HSM;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.assertValue;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.attributes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.bytes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.cipher;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generateAes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.hex;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.imported;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.keyStore;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.run;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.sign;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwareKey;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwarePair;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.verify;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.amazonaws.cloudhsm.jce.jni.exception.InternalException;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.spec.GCMUnwrapKeySpec;
import com.amazonaws.cloudhsm.jce.provider.spec.OAEPUnwrapKeySpec;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.KeyPair;
import java.security.PrivateKey;
import java.security.Signature;
import java.security.interfaces.ECPrivateKey;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.MGF1ParameterSpec;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import javax.crypto.AEADBadTagException;
import javax.crypto.BadPaddingException;
import javax.crypto.Cipher;
import javax.crypto.CipherOutputStream;
import javax.crypto.IllegalBlockSizeException;
import javax.crypto.SecretKey;
import javax.crypto.ShortBufferException;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.IvParameterSpec;
import javax.crypto.spec.OAEPParameterSpec;
import javax.crypto.spec.PSource;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares every cipher with the JDK's, in both directions. */
class CipherTest {
  private static final List<String> HASHES =
      List.of("SHA-1", "SHA-224", "SHA-256", "SHA-384", "SHA-512");

  @ParameterizedTest
  @ValueSource(
      strings = {
        "AES/ECB/NoPadding",
        "AES/ECB/PKCS5Padding",
        "AES/CBC/NoPadding",
        "AES/CBC/PKCS5Padding",
        "AES/CTR/NoPadding",
        "DESede/ECB/NoPadding",
        "DESede/ECB/PKCS5Padding",
        "DESede/CBC/NoPadding",
        "DESede/CBC/PKCS5Padding"
      })
  void blockCiphersMatchTheJdkHoweverTheInputIsSplit(String name) throws Exception {
    SecretKey software = softwareKey(name.split("/")[0]);
    SecretKey key = imported(software);
    byte[] iv = bytes(name.startsWith("AES") ? 16 : 8);
    // The counter carries into higher bytes.
    Arrays.fill(iv, 4, iv.length, (byte) 0xff);
    AlgorithmParameterSpec spec = name.contains("ECB") ? null : new IvParameterSpec(iv);
    Cipher encrypt = cipher(name, Cipher.ENCRYPT_MODE, key, spec);
    Cipher decrypt = cipher(name, Cipher.DECRYPT_MODE, key, spec);
    for (int length : new int[] {0, 1, 16, 47, 16_000, 16_001, 40_000}) {
      byte[] plaintext = bytes(length);
      if (length % 16 != 0 && name.matches(".*(ECB|CBC)/NoPadding")) {
        assertThrows(IllegalBlockSizeException.class, () -> encrypt.doFinal(plaintext));
        continue;
      }
      byte[] expected = cipher(name, Cipher.ENCRYPT_MODE, software, spec).doFinal(plaintext);
      assertEquals(expected.length, encrypt.getOutputSize(length));
      for (int part : new int[] {length < 100 ? 7 : 17_001, Integer.MAX_VALUE}) {
        assertArrayEquals(expected, inParts(encrypt, plaintext, part));
        assertArrayEquals(plaintext, inParts(decrypt, expected, part));
      }
    }
  }

  @Test
  void cbcGeneratesAnIvAndSurvivesAShortBuffer() throws Exception {
    SecretKey key = generateAes(HSM);
    Cipher encrypt = cipher("AES/CBC/PKCS5Padding", Cipher.ENCRYPT_MODE, key, null);
    byte[] ciphertext = encrypt.doFinal(bytes(40));
    assertNotEquals(hex(new byte[16]), hex(encrypt.getIV()));
    Cipher decrypt = Cipher.getInstance("aes/cbc/pkcs5padding", HSM);
    assertThrows(InvalidKeyException.class, () -> decrypt.init(Cipher.DECRYPT_MODE, key));
    decrypt.init(Cipher.DECRYPT_MODE, key, encrypt.getParameters());
    assertThrows(ShortBufferException.class, () -> decrypt.update(ciphertext, 0, 48, new byte[31]));
    assertThrows(
        ShortBufferException.class, () -> decrypt.doFinal(ciphertext, 0, 48, new byte[39]));
    byte[] plaintext = new byte[40];
    assertEquals(40, decrypt.doFinal(ciphertext, 0, 48, plaintext));
    assertArrayEquals(bytes(40), plaintext);
    ciphertext[31] ^= 0x40;
    assertThrows(BadPaddingException.class, () -> decrypt.doFinal(ciphertext));
  }

  @Test
  void gcmUsesTheIvOfTheHsm() throws Exception {
    String name = "AES/GCM/NoPadding";
    SecretKey software = softwareKey("AES");
    SecretKey key = imported(software);
    Cipher encrypt = cipher(name, Cipher.ENCRYPT_MODE, key, new GCMParameterSpec(128, new byte[0]));
    Set<String> ivs = new HashSet<>();
    for (int length : new int[] {0, 5, 16_000}) {
      encrypt.updateAAD(ByteBuffer.wrap(bytes(9)));
      encrypt.update(bytes(length));
      byte[] ciphertext = encrypt.doFinal();
      assertTrue(ivs.add(hex(encrypt.getIV())));
      for (SecretKey either : List.of(software, key)) {
        Cipher decrypt =
            cipher(name, Cipher.DECRYPT_MODE, either, new GCMParameterSpec(128, encrypt.getIV()));
        decrypt.updateAAD(bytes(9));
        assertArrayEquals(bytes(length), decrypt.doFinal(ciphertext));
        assertThrows(AEADBadTagException.class, () -> decrypt.doFinal(ciphertext));
      }
    }
    assertThrows(IllegalBlockSizeException.class, () -> encrypt.doFinal(bytes(100_000)));
    Cipher decrypt = cipher(name, Cipher.DECRYPT_MODE, key, new GCMParameterSpec(128, bytes(12)));
    assertThrows(AEADBadTagException.class, () -> decrypt.doFinal(bytes(15)));
    assertThrows(
        InvalidAlgorithmParameterException.class,
        () -> cipher(name, Cipher.ENCRYPT_MODE, key, new GCMParameterSpec(96, bytes(12))));
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 16_000, 16_001, 16_400, 65_000, 1_000_000})
  void gcmStreamsWriteEverythingOrThrow(int length) throws Exception {
    String name = "AES/GCM/NoPadding";
    SecretKey software = softwareKey("AES");
    SecretKey key = imported(software);
    GCMParameterSpec spec = new GCMParameterSpec(128, bytes(12));
    byte[] ciphertext = cipher(name, Cipher.ENCRYPT_MODE, software, spec).doFinal(bytes(length));
    for (int mode : new int[] {Cipher.ENCRYPT_MODE, Cipher.DECRYPT_MODE}) {
      boolean encrypts = mode == Cipher.ENCRYPT_MODE;
      ByteArrayOutputStream file = new ByteArrayOutputStream();
      try (OutputStream stream = new CipherOutputStream(file, cipher(name, mode, key, spec))) {
        stream.write(encrypts ? bytes(length) : ciphertext);
      } catch (InternalException e) {
        assertTrue(length > 16_000, e::toString);
        assertTrue(!encrypts || e.getMessage().contains("16,000 bytes"), e::toString);
        continue;
      }
      assertEquals(encrypts ? ciphertext.length : length, file.size());
    }
  }

  static Stream<String> oaepPaddings() {
    return Stream.concat(
        Stream.of("OAEPPadding"),
        HASHES.stream().map(hash -> "OAEPWith" + hash + "ANDMGF1Padding"));
  }

  @ParameterizedTest
  @MethodSource("oaepPaddings")
  @ValueSource(strings = {"NoPadding", "PKCS1Padding"})
  void rsaMatchesTheJdk(String padding) throws Exception {
    String name = "RSA/ECB/" + padding;
    KeyPair software = softwarePair("RSA");
    KeyPair pair = imported(software);
    byte[] plaintext = bytes(32);
    byte[] expected = plaintext;
    if (padding.equals("NoPadding")) {
      expected = ByteBuffer.allocate(256).put(224, plaintext).array();
    }
    byte[] ours = cipher(name, Cipher.ENCRYPT_MODE, pair.getPublic(), null).doFinal(plaintext);
    assertArrayEquals(
        expected,
        cipher(name, Cipher.DECRYPT_MODE, software.getPrivate(), oaep(padding)).doFinal(ours));
    byte[] theirs =
        cipher(name, Cipher.ENCRYPT_MODE, software.getPublic(), oaep(padding)).doFinal(plaintext);
    assertArrayEquals(
        expected,
        cipher(name, Cipher.DECRYPT_MODE, pair.getPrivate(), oaep(padding)).doFinal(theirs));
    if (!padding.equals("NoPadding")) {
      SecretKey target =
          (SecretKey)
              cipher(name, Cipher.UNWRAP_MODE, pair.getPrivate(), null)
                  .unwrap(theirs, "AES", Cipher.SECRET_KEY);
      byte[] wrapped = cipher(name, Cipher.WRAP_MODE, pair.getPublic(), null).wrap(target);
      assertArrayEquals(
          plaintext,
          cipher(name, Cipher.DECRYPT_MODE, software.getPrivate(), oaep(padding)).doFinal(wrapped));
    }
  }

  @Test
  void oaepTakesParametersAndRejectsWhatTheHsmsCannotDo() throws Exception {
    String name = "RSA/ECB/OAEPPadding";
    KeyPair software = softwarePair("RSA");
    KeyPair pair = imported(software);
    byte[] wrapped =
        cipher(name, Cipher.ENCRYPT_MODE, software.getPublic(), oaep("OAEPWithSHA-384"))
            .doFinal(bytes(32));
    AlgorithmParameterSpec spec =
        new OAEPUnwrapKeySpec(oaep("OAEPWithSHA-384"), attributes(KeyAttribute.LABEL, "by oaep"));
    Key key =
        cipher(name, Cipher.UNWRAP_MODE, pair.getPrivate(), spec)
            .unwrap(wrapped, "HmacSHA1", Cipher.SECRET_KEY);
    assertEquals(key, keyStore(HSM).getKey("by oaep", null));
    assertValue(bytes(32), key);
    assertThrows(
        BadPaddingException.class,
        () -> cipher(name, Cipher.DECRYPT_MODE, pair.getPrivate(), null).doFinal(wrapped));
    assertThrows(
        IllegalBlockSizeException.class,
        () -> cipher(name, Cipher.ENCRYPT_MODE, pair.getPublic(), null).doFinal(bytes(250)));
    for (OAEPParameterSpec unsupported :
        List.of(
            new OAEPParameterSpec(
                "SHA-256", "MGF1", MGF1ParameterSpec.SHA1, PSource.PSpecified.DEFAULT),
            new OAEPParameterSpec(
                "SHA-1", "MGF1", MGF1ParameterSpec.SHA1, new PSource.PSpecified(bytes(1))))) {
      assertThrows(
          InvalidAlgorithmParameterException.class,
          () -> cipher(name, Cipher.ENCRYPT_MODE, pair.getPublic(), unsupported));
    }
  }

  @ParameterizedTest
  @CsvSource({"NoPadding,KW,32,''", "PKCS5Padding,KW,20,04040404", "ZeroPadding,KWP,20,''"})
  void aesWrapMatchesTheJdk(String padding, String mode, int length, String added)
      throws Exception {
    String name = "AESWrap/ECB/" + padding;
    SecretKey software = softwareKey("AES");
    SecretKey key = imported(software);
    // The PKCS5Padding of JDK 17 wrongly assumes blocks of 16 bytes.
    byte[] padded = HexFormat.of().parseHex(hex(bytes(length)) + added);
    byte[] expected =
        cipher("AES/" + mode + "/NoPadding", Cipher.ENCRYPT_MODE, software, null).doFinal(padded);
    Cipher unwrap = cipher(name, Cipher.UNWRAP_MODE, key, null);
    Key target = unwrap.unwrap(expected, "HmacSHA256", Cipher.SECRET_KEY);
    assertArrayEquals(expected, cipher(name, Cipher.WRAP_MODE, key, null).wrap(target));
    expected[0] ^= 1;
    assertThrows(
        InvalidKeyException.class, () -> unwrap.unwrap(expected, "HmacSHA256", Cipher.SECRET_KEY));
  }

  @Test
  void aDataKeyWorksBeforeAndAfterATrustedKeyHasWrappedIt() throws Exception {
    SecretKey trusted = generateAes(HSM, KeyAttribute.LABEL, "trusted", KeyAttribute.TOKEN, true);
    String listed = run("cloudhsm-cli key list --filter attr.label=trusted");
    run(
        "env CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1 cloudhsm-cli key set-attribute --name"
            + " trusted --value true --filter key-reference="
            + listed.replaceAll("(?s).*\"key-reference\": \"(\\w+)\".*", "$1"));
    SecretKey key = generateAes(HSM, KeyAttribute.WRAP_WITH_TRUSTED, true);
    Cipher encrypt = cipher("AES/GCM/NoPadding", Cipher.ENCRYPT_MODE, key, null);
    byte[] ciphertext = encrypt.doFinal(bytes(40));
    String wrap = "AESWrap/ECB/ZeroPadding";
    byte[] wrapped = cipher(wrap, Cipher.WRAP_MODE, trusted, null).wrap(key);
    Key unwrapped =
        cipher(wrap, Cipher.UNWRAP_MODE, trusted, attributes(KeyAttribute.EXTRACTABLE, false))
            .unwrap(wrapped, "AES", Cipher.SECRET_KEY);
    GCMParameterSpec spec = new GCMParameterSpec(128, encrypt.getIV());
    assertArrayEquals(
        bytes(40),
        cipher("AES/GCM/NoPadding", Cipher.DECRYPT_MODE, unwrapped, spec).doFinal(ciphertext));
    trusted.destroy();
  }

  @Test
  void gcmWrapsKeys() throws Exception {
    String name = "AES/GCM/NoPadding";
    SecretKey software = softwareKey("AES");
    SecretKey key = imported(software);
    Cipher wrap = cipher(name, Cipher.WRAP_MODE, key, null);
    byte[] wrapped = wrap.wrap(imported(new SecretKeySpec(bytes(16), "AES")));
    GCMParameterSpec gcm = new GCMParameterSpec(128, wrap.getIV());
    assertArrayEquals(bytes(16), cipher(name, Cipher.DECRYPT_MODE, software, gcm).doFinal(wrapped));
    Cipher unwrap = cipher(name, Cipher.UNWRAP_MODE, key, new GCMUnwrapKeySpec(gcm, attributes()));
    assertValue(bytes(16), unwrap.unwrap(wrapped, "AES", Cipher.SECRET_KEY));
  }

  @ParameterizedTest
  @MethodSource("oaepPaddings")
  void rsaAesWrapIsOaepFollowedByKeyWrap(String padding) throws Exception {
    String name = "RSAAESWrap/ECB/" + padding;
    KeyPair software = softwarePair("RSA");
    KeyPair pair = imported(software);
    KeyPair target = softwarePair("EC");
    byte[] wrapped =
        cipher(name, Cipher.WRAP_MODE, pair.getPublic(), null).wrap(imported(target).getPrivate());
    Key temporary =
        cipher("RSA/ECB/OAEPPadding", Cipher.UNWRAP_MODE, software.getPrivate(), oaep(padding))
            .unwrap(Arrays.copyOf(wrapped, 256), "AES", Cipher.SECRET_KEY);
    Key revealed =
        cipher("AES/KWP/NoPadding", Cipher.UNWRAP_MODE, temporary, null)
            .unwrap(Arrays.copyOfRange(wrapped, 256, wrapped.length), "EC", Cipher.PRIVATE_KEY);
    assertEquals(((ECPrivateKey) target.getPrivate()).getS(), ((ECPrivateKey) revealed).getS());
    Key unwrapped =
        cipher(name, Cipher.UNWRAP_MODE, pair.getPrivate(), null)
            .unwrap(wrapped, "EC", Cipher.PRIVATE_KEY);
    byte[] signature =
        sign(Signature.getInstance("SHA256withECDSA", HSM), (PrivateKey) unwrapped, bytes(3));
    assertTrue(
        verify(
            Signature.getInstance("SHA256withECDSA", "SunEC"),
            target.getPublic(),
            bytes(3),
            signature));
  }

  /** Returns the parameters that a padding's name implies for the HSMs. */
  private static OAEPParameterSpec oaep(String padding) {
    String hash = HASHES.stream().filter(padding::contains).findFirst().orElse("SHA-1");
    return padding.startsWith("OAEP")
        ? new OAEPParameterSpec(
            hash, "MGF1", new MGF1ParameterSpec(hash), PSource.PSpecified.DEFAULT)
        : null;
  }

  private static byte[] inParts(Cipher cipher, byte[] input, int part) throws Exception {
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    int offset = 0;
    for (; input.length - offset > part; offset += part) {
      output.write(cipher.update(input, offset, part));
    }
    output.write(cipher.doFinal(input, offset, input.length - offset));
    return output.toByteArray();
  }
}
