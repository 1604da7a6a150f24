package com.amazonaws.cloudhsm.jce.test;

import static com.amazonaws.cloudhsm.jce.test.Fixtures.HSM;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.assertValue;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.attributes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.bytes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generateAes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generatePair;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.hex;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.imported;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.opensslCmac;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.run;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.sign;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwareKey;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwarePair;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.verify;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.amazonaws.cloudhsm.jce.jni.MldsaAlgorithm;
import com.amazonaws.cloudhsm.jce.provider.AesCmacKdfFixedInputData;
import com.amazonaws.cloudhsm.jce.provider.AesCmacKdfParameterSpec;
import com.amazonaws.cloudhsm.jce.provider.attributes.EcParams;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyPairAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyPairAttributesMapBuilder;
import com.amazonaws.cloudhsm.jce.provider.spec.EcdhWithX963KdfParamSpec;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.InvalidKeyException;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.SignatureException;
import java.security.interfaces.ECPublicKey;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.EdDSAParameterSpec;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.KeySpec;
import java.security.spec.MGF1ParameterSpec;
import java.security.spec.PSSParameterSpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.Arrays;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import javax.crypto.KeyAgreement;
import javax.crypto.Mac;
import javax.crypto.SecretKey;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks every signature, MAC, digest and derivation against the JDK or OpenSSL. */
class SignatureTest {
  private static final byte[] MESSAGE = bytes(100);

  /** Python's cryptography package has an OpenSSL that knows ML-DSA. */
  private static final String VERIFY_ML_DSA =
      """
      import hashlib, sys
      from cryptography.hazmat.primitives.serialization import load_der_public_key
      key, message, signature = map(bytes.fromhex, sys.argv[1:])
      key = load_der_public_key(key)
      key.verify(signature, message)
      digest = hashlib.shake_256(key.public_bytes_raw()).digest(64)
      sys.stdout.buffer.write(hashlib.shake_256(digest + bytes(2) + message).digest(64))
      """;

  @ParameterizedTest
  @ValueSource(ints = {1, 224, 256, 384, 512})
  void algorithmsWithAHashMatchTheJdk(int n) throws Exception {
    String sha = "SHA" + n;
    String hash = "SHA-" + n;
    assertInteroperable(
        "RSA", hsm(sha + "withRSA"), Signature.getInstance(sha + "withRSA", "SunRsaSign"), MESSAGE);
    assertInteroperable(
        "EC", hsm(sha + "withECDSA"), Signature.getInstance(sha + "withECDSA", "SunEC"), MESSAGE);
    byte[] digest = MessageDigest.getInstance(hash, "SUN").digest(MESSAGE);
    assertInteroperable(
        "EC", hsm("NONEwithECDSA"), Signature.getInstance("NONEwithECDSA", "SunEC"), digest);
    assertInteroperable("RSA", hsm("NONEwithRSA"), Signature.getInstance("NONEwithRSA"), digest);

    Signature pss = Signature.getInstance("RSASSA-PSS", "SunRsaSign");
    pss.setParameter(
        new PSSParameterSpec(hash, "MGF1", new MGF1ParameterSpec(hash), digest.length, 1));
    assertInteroperable("RSA", hsm(sha + "withRSA/PSS"), pss, MESSAGE);
    assertInteroperable("RSA", hsm(sha + "withRSAandMGF1"), pss, MESSAGE);
    Signature salted = hsm("RSASSA-PSS");
    salted.setParameter(new PSSParameterSpec(hash, "MGF1", new MGF1ParameterSpec(hash), 11, 1));
    pss.setParameter(salted.getParameters().getParameterSpec(PSSParameterSpec.class));
    assertEquals(11, pss.getParameters().getParameterSpec(PSSParameterSpec.class).getSaltLength());
    assertInteroperable("RSA", salted, pss, MESSAGE);

    MessageDigest local = MessageDigest.getInstance(hash, HSM);
    local.update(MESSAGE);
    assertArrayEquals(digest, ((MessageDigest) local.clone()).digest());
    SecretKey secret = softwareKey("Hmac" + sha);
    Mac expected = Mac.getInstance("Hmac" + sha, "SunJCE");
    expected.init(secret);
    Mac mac = Mac.getInstance("Hmac" + sha, HSM);
    mac.init(imported(secret));
    assertEquals(expected.getMacLength(), mac.getMacLength());
    assertArrayEquals(expected.doFinal(MESSAGE), mac.doFinal(MESSAGE));
    SecretKey aes = softwareKey("AES");
    expected.init(aes);
    mac.init(imported(aes));
    assertArrayEquals(expected.doFinal(MESSAGE), mac.doFinal(MESSAGE));
    assertArrayEquals(expected.doFinal(), mac.doFinal());
  }

  @Test
  void ed25519MatchesTheJdk() throws Exception {
    Signature jdk = Signature.getInstance("Ed25519", "SunEC");
    assertInteroperable("Ed25519", hsm("Ed25519"), jdk, MESSAGE);
    KeyPair generated = KeyPairGenerator.getInstance("Ed25519", HSM).generateKeyPair();
    assertTrue(
        verify(
            jdk,
            generated.getPublic(),
            MESSAGE,
            sign(hsm("EdDSA"), generated.getPrivate(), MESSAGE)));
    assertThrows(
        SignatureException.class, () -> sign(hsm("EdDSA"), generated.getPrivate(), bytes(100_000)));
    Signature prehashed = Signature.getInstance("Ed25519", "SunEC");
    prehashed.setParameter(new EdDSAParameterSpec(true));
    assertInteroperable("Ed25519", hsm("Ed25519ph"), prehashed, bytes(100_000));
  }

  @ParameterizedTest
  @ValueSource(strings = {"secp224r1", "prime256v1", "secp384r1", "secp521r1", "secp256k1"})
  void opensslVerifiesEveryCurve(String curve, @TempDir Path directory) throws Exception {
    KeyPair pair = generatePair("EC", new ECGenParameterSpec(curve));
    Path key = Files.write(directory.resolve("key"), pair.getPublic().getEncoded());
    Path signature =
        Files.write(
            directory.resolve("signature"),
            sign(hsm("SHA512withECDSA"), pair.getPrivate(), MESSAGE));
    run(
        MESSAGE,
        "openssl",
        "dgst",
        "-sha512",
        "-keyform",
        "DER",
        "-verify",
        key.toString(),
        "-signature",
        signature.toString());
    assertTrue(run("openssl pkey -pubin -inform DER -text -in " + key).contains(curve));
    ECPublicKey parsed =
        (ECPublicKey)
            KeyFactory.getInstance("EC", "SunEC")
                .generatePublic(new X509EncodedKeySpec(pair.getPublic().getEncoded()));
    assertEquals(parsed.getW(), ((ECPublicKey) pair.getPublic()).getW());
  }

  @ParameterizedTest
  @ValueSource(ints = {44, 65, 87})
  void opensslVerifiesMlDsa(int set) throws Exception {
    KeyAttributesMap half =
        attributes(KeyAttribute.MLDSA_ALGORITHM, MldsaAlgorithm.valueOf("MlDsa" + set));
    KeyPair pair = generatePair("ML-DSA", new KeyPairAttributesMap(half, half));
    String key =
        hex(
            KeyFactory.getInstance("ML-DSA", HSM)
                .getKeySpec(pair.getPublic(), X509EncodedKeySpec.class)
                .getEncoded());
    byte[] signature = sign(hsm("ML-DSA-" + set), pair.getPrivate(), MESSAGE);
    byte[] mu = run(new byte[0], "python3", "-c", VERIFY_ML_DSA, key, hex(MESSAGE), hex(signature));
    byte[] ofMu = sign(hsm("ML-DSA-EXTERNAL-MU"), pair.getPrivate(), mu);
    run(new byte[0], "python3", "-c", VERIFY_ML_DSA, key, hex(MESSAGE), hex(ofMu));
    assertTrue(verify(hsm("ML-DSA"), pair.getPublic(), MESSAGE, ofMu));
    assertFalse(verify(hsm("ML-DSA"), pair.getPublic(), mu, signature));
    assertThrows(
        InvalidKeyException.class,
        () -> hsm(set == 44 ? "ML-DSA-65" : "ML-DSA-44").initSign(pair.getPrivate()));
  }

  @Test
  void cmacAndItsKdfMatchOpenssl() throws Exception {
    SecretKey software = new SecretKeySpec(bytes(32), "AES");
    SecretKeyFactory factory = SecretKeyFactory.getInstance("AES", HSM);
    SecretKey key =
        factory.generateSecret(
            attributes(KeyAttribute.VALUE, bytes(32), KeyAttribute.DERIVE, true));
    Mac mac = Mac.getInstance("AESCMAC", HSM);
    mac.init(key);
    assertArrayEquals(opensslCmac(software, MESSAGE), mac.doFinal(MESSAGE));
    for (int counterBits : new int[] {8, 32}) {
      AesCmacKdfFixedInputData input =
          new AesCmacKdfFixedInputData(counterBits, new byte[] {0x0a}, new byte[] {0x0b});
      ByteArrayOutputStream expected = new ByteArrayOutputStream();
      for (int counter = 1; counter <= 2; counter++) {
        expected.write(
            opensslCmac(
                software,
                HexFormat.of().parseHex(("0a%0" + counterBits / 4 + "x0b").formatted(counter))));
      }
      assertValue(
          expected.toByteArray(),
          factory.generateSecret(
              new AesCmacKdfParameterSpec(attributes(KeyAttribute.SIZE, 256), input, key)));
    }
    KeySpec denied =
        new AesCmacKdfParameterSpec(
            attributes(), new AesCmacKdfFixedInputData(8, null, bytes(1)), generateAes(HSM));
    assertThrows(InvalidKeySpecException.class, () -> factory.generateSecret(denied));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 224, 256, 384, 512})
  void ecdhMatchesTheJdk(int n) throws Exception {
    KeyPair ours =
        generatePair(
            "EC",
            new KeyPairAttributesMapBuilder()
                .withPublic(KeyAttribute.EC_PARAMS, EcParams.EC_CURVE_PRIME256)
                .withPrivate(KeyAttribute.DERIVE, true)
                .build());
    KeyPair theirs = softwarePair("EC");
    KeyAgreement jdk = KeyAgreement.getInstance("ECDH", "SunEC");
    jdk.init(theirs.getPrivate());
    jdk.doPhase(ours.getPublic(), true);
    byte[] shared = jdk.generateSecret();
    KeyAttributesMap size = attributes(KeyAttribute.SIZE, 128);
    for (byte[] info : List.of(new byte[0], bytes(7))) {
      KeyAgreement agreement = KeyAgreement.getInstance("ECDHwithX963SHA" + n + "KDF", HSM);
      agreement.init(
          ours.getPrivate(), info.length == 0 ? size : new EcdhWithX963KdfParamSpec(info, size));
      agreement.doPhase(theirs.getPublic(), true);
      MessageDigest kdf = MessageDigest.getInstance("SHA-" + n, "SUN");
      kdf.update(shared);
      kdf.update(new byte[] {0, 0, 0, 1});
      assertValue(Arrays.copyOf(kdf.digest(info), 16), agreement.generateSecret("AES"));
    }
  }

  @Test
  void randomBytesFillTheWholeBuffer() throws Exception {
    byte[] random = new byte[100_000];
    SecureRandom.getInstance("AES-CTR-DRBG", HSM).nextBytes(random);
    Set<Long> words = new HashSet<>();
    for (ByteBuffer buffer = ByteBuffer.wrap(random); buffer.hasRemaining(); ) {
      assertTrue(words.add(buffer.getLong()));
    }
  }

  private static Signature hsm(String name) throws Exception {
    return Signature.getInstance(name, HSM);
  }

  /** Asserts that each side verifies the other's signature, and that the HSMs reject wrong ones. */
  private static void assertInteroperable(
      String algorithm, Signature ours, Signature jdk, byte[] message) throws Exception {
    KeyPair software = softwarePair(algorithm);
    KeyPair pair = imported(software);
    assertTrue(verify(jdk, software.getPublic(), message, sign(ours, pair.getPrivate(), message)));
    byte[] signature = sign(jdk, software.getPrivate(), message);
    assertFalse(verify(ours, pair.getPublic(), bytes(33), signature));
    assertFalse(verify(ours, pair.getPublic(), message, bytes(5)));
    // No init in between: the object starts a new message by itself.
    ours.update(message);
    assertTrue(ours.verify(signature));
  }
}
