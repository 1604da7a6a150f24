package com.amazonaws.cloudhsm.jce.test;

import static com.amazonaws.cloudhsm.jce.test.Fixtures.HSM;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.attributes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.bytes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.cipher;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generateAes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generatePair;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.imported;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.keyStore;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.logIn;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.providerWith;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.run;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.sign;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwareKey;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwarePair;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.valueOf;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.verify;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.amazonaws.cloudhsm.jce.jni.exception.AddAttributeException;
import com.amazonaws.cloudhsm.jce.jni.exception.InternalException;
import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;
import com.amazonaws.cloudhsm.jce.provider.KeyStoreWithAttributes;
import com.amazonaws.cloudhsm.jce.provider.attributes.EcParams;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyPairAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyPairAttributesMapBuilder;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyType;
import java.io.NotSerializableException;
import java.io.ObjectOutputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidKeyException;
import java.security.InvalidParameterException;
import java.security.Key;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Provider;
import java.security.PublicKey;
import java.security.Signature;
import java.security.SignatureException;
import java.security.interfaces.ECPrivateKey;
import java.security.interfaces.ECPublicKey;
import java.security.interfaces.RSAPrivateCrtKey;
import java.security.interfaces.RSAPublicKey;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.ECPrivateKeySpec;
import java.security.spec.ECPublicKeySpec;
import java.security.spec.InvalidKeySpecException;
import java.security.spec.KeySpec;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.RSAPrivateCrtKeySpec;
import java.security.spec.RSAPublicKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import javax.crypto.Cipher;
import javax.crypto.KeyGenerator;
import javax.crypto.SecretKey;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.SecretKeySpec;
import javax.security.auth.DestroyFailedException;
import javax.security.auth.Destroyable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Attributes, defaults, key factories and the key classes. */
class KeyTest {
  @Test
  void usesAreAllowedUnlessDenied() throws Exception {
    assertEquals(
        "DECRYPT ENCRYPT EXTRACTABLE LOCAL PRIVATE SIGN UNWRAP VERIFY WRAP",
        flags(generateAes(HSM)));
    assertEquals(
        "EXTRACTABLE LOCAL PRIVATE SIGN VERIFY",
        flags(KeyGenerator.getInstance("HmacSHA256", HSM).generateKey()));
    KeyPair rsa = imported(softwarePair("RSA"));
    assertEquals("DECRYPT EXTRACTABLE PRIVATE SIGN UNWRAP", flags(rsa.getPrivate()));
    assertEquals("ENCRYPT PRIVATE VERIFY WRAP", flags(rsa.getPublic()).replace("EXTRACTABLE ", ""));
    KeyPair ec =
        generatePair(
            "EC",
            new KeyPairAttributesMap(
                attributes(KeyAttribute.ENCRYPT, false), attributes(KeyAttribute.DECRYPT, false)));
    assertEquals("EXTRACTABLE LOCAL PRIVATE SIGN", flags(ec.getPrivate()));

    SecretKey denied =
        generateAes(HSM, KeyAttribute.ENCRYPT, false, KeyAttribute.EXTRACTABLE, false);
    assertThrows(
        InvalidKeyException.class,
        () -> cipher("AES/GCM/NoPadding", Cipher.ENCRYPT_MODE, denied, null));
    assertThrows(InvalidKeyException.class, () -> valueOf(denied));
  }

  @Test
  void invalidRequestsFailWithTheExceptionOfTheJca() throws Exception {
    assertThrows(AddAttributeException.class, () -> attributes(KeyAttribute.SIZE, "256"));
    assertThrows(AddAttributeException.class, () -> attributes(KeyAttribute.LABEL, null));
    assertThrows(
        InvalidAlgorithmParameterException.class, () -> generateAes(HSM, KeyAttribute.SIZE, 32));
    assertThrows(
        InvalidAlgorithmParameterException.class,
        () -> generateAes(HSM, KeyAttribute.KEY_TYPE, KeyType.RSA));
    assertThrows(
        InvalidParameterException.class,
        () -> KeyPairGenerator.getInstance("RSA", HSM).initialize(1024));
    assertThrows(
        InvalidAlgorithmParameterException.class,
        () -> generatePair("EC", new ECGenParameterSpec("sect163k1")));
    assertThrows(
        InternalException.class, () -> generateAes(HSM, KeyAttribute.LABEL, "x".repeat(1000)));
    assertThrows(
        InvalidKeySpecException.class,
        () ->
            SecretKeyFactory.getInstance("AES", HSM)
                .generateSecret(new SecretKeySpec(bytes(5), "AES")));
    assertThrows(
        InvalidKeySpecException.class,
        () -> KeyFactory.getInstance("RSA", HSM).generatePublic(attributes()));
    assertThrows(
        InvalidKeyException.class,
        () ->
            Cipher.getInstance("AES/GCM/NoPadding", HSM)
                .init(Cipher.ENCRYPT_MODE, softwareKey("AES")));
    assertThrows(
        InvalidKeyException.class,
        () ->
            Signature.getInstance("Ed25519", HSM)
                .initSign(imported(softwarePair("EC")).getPrivate()));
  }

  @ParameterizedTest
  @CsvSource({
    "AES,128,16",
    "AES,192,24",
    "DESede,168,24",
    "GenericSecret,264,33",
    "HmacSHA1,160,20",
    "HmacSHA512,512,64"
  })
  void secretKeysHaveTheRequestedSize(String algorithm, int bits, int length) throws Exception {
    KeyGenerator generator = KeyGenerator.getInstance(algorithm, HSM);
    generator.init(bits);
    SecretKey key = generator.generateKey();
    assertEquals(algorithm, key.getAlgorithm());
    assertEquals(length, valueOf(key).length);
  }

  @Test
  void theHalvesOfAPairHaveTheirOwnAttributes() throws Exception {
    KeyPair pair =
        generatePair(
            "RSA",
            new KeyPairAttributesMapBuilder()
                .withPublic(
                    attributes(
                        KeyAttribute.MODULUS_BITS,
                        2304,
                        KeyAttribute.PUBLIC_EXPONENT,
                        new byte[] {0, 1, 0, 3}))
                .withPrivate(
                    attributes(
                        KeyAttribute.TOKEN,
                        true,
                        KeyAttribute.LABEL,
                        "mixed: private",
                        KeyAttribute.ID,
                        new byte[] {0, -1}))
                .build());
    RSAPublicKey publicKey = (RSAPublicKey) pair.getPublic();
    assertEquals(2304, publicKey.getModulus().bitLength());
    assertEquals(65539, publicKey.getPublicExponent().intValue());
    KeyStoreWithAttributes other = keyStore(logIn(new CloudHsmProvider()));
    assertEquals(
        1,
        other
            .getKeys(attributes(KeyAttribute.MODULUS, publicKey.getModulus().toByteArray()))
            .size());
    RSAPrivateCrtKey found =
        (RSAPrivateCrtKey) other.getKey(attributes(KeyAttribute.ID, new byte[] {0, -1}));
    byte[] signature =
        sign(Signature.getInstance("SHA256withRSA", other.getProvider()), found, bytes(3));
    assertTrue(
        verify(
            Signature.getInstance("SHA256withRSA", "SunRsaSign"), publicKey, bytes(3), signature));
  }

  @Test
  void aRefusedImportNamesWhatIsWrongWithTheKey() throws Exception {
    Map<SecretKey, String> causes =
        Map.of(
            new SecretKeySpec(bytes(65), "AES"), "an AES key of 65 bytes",
            new SecretKeySpec(new byte[24], "DESede"), "three different parts");
    causes.forEach(
        (key, cause) -> {
          Exception error = assertThrows(InvalidKeyException.class, () -> imported(key));
          assertTrue(error.getMessage().contains(cause), error.getMessage());
        });

    KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA", "SunRsaSign");
    generator.initialize(1024);
    KeyPair small = generator.generateKeyPair();
    KeyFactory factory = KeyFactory.getInstance("RSA", HSM);
    for (Key key : List.of(small.getPublic(), small.getPrivate())) {
      Exception error = assertThrows(InvalidKeyException.class, () -> factory.translateKey(key));
      assertTrue(error.getMessage().contains("an RSA key of 1024 bits"), error.getMessage());
    }
  }

  @Test
  void keyFactoriesImportAttributesAndSpecifications() throws Exception {
    RSAPrivateCrtKey rsa = (RSAPrivateCrtKey) softwarePair("RSA").getPrivate();
    KeyAttributesMap rsaPublic =
        attributes(
            KeyAttribute.MODULUS,
            rsa.getModulus().toByteArray(),
            KeyAttribute.PUBLIC_EXPONENT,
            rsa.getPublicExponent().toByteArray());
    KeyAttributesMap rsaPrivate =
        attributes(
            KeyAttribute.PRIVATE_EXPONENT,
            rsa.getPrivateExponent().toByteArray(),
            KeyAttribute.PRIME_P,
            rsa.getPrimeP().toByteArray(),
            KeyAttribute.PRIME_Q,
            rsa.getPrimeQ().toByteArray(),
            KeyAttribute.PRIME_EXPONENT_P,
            rsa.getPrimeExponentP().toByteArray(),
            KeyAttribute.PRIME_EXPONENT_Q,
            rsa.getPrimeExponentQ().toByteArray(),
            KeyAttribute.CRT_COEFFICIENT,
            rsa.getCrtCoefficient().toByteArray());
    rsaPrivate.putAll(rsaPublic);
    assertImports("RSA", "SHA256withRSA", rsaPublic, rsaPrivate);
    assertImports(
        "RSA",
        "SHA256withRSA",
        new RSAPublicKeySpec(rsa.getModulus(), rsa.getPublicExponent()),
        KeyFactory.getInstance("RSA").getKeySpec(rsa, RSAPrivateCrtKeySpec.class));

    ECPrivateKey ec = (ECPrivateKey) softwarePair("EC").getPrivate();
    ECPoint point = ((ECPublicKey) softwarePair("EC").getPublic()).getW();
    assertImports(
        "EC",
        "SHA256withECDSA",
        attributes(KeyAttribute.EC_PARAMS, ec.getParams(), KeyAttribute.EC_POINT, point),
        attributes(
            KeyAttribute.EC_PARAMS,
            EcParams.EC_CURVE_PRIME256,
            KeyAttribute.VALUE,
            ec.getS().toByteArray()));
    assertImports(
        "EC",
        "SHA256withECDSA",
        new ECPublicKeySpec(point, ec.getParams()),
        new ECPrivateKeySpec(ec.getS(), ec.getParams()));

    KeyPair ed = softwarePair("Ed25519");
    assertImports(
        "Ed25519",
        "Ed25519",
        attributes(KeyAttribute.EC_POINT, ed.getPublic().getEncoded()),
        attributes(KeyAttribute.VALUE, ed.getPrivate().getEncoded()));
    assertImports(
        "Ed25519",
        "Ed25519",
        new X509EncodedKeySpec(ed.getPublic().getEncoded()),
        new PKCS8EncodedKeySpec(ed.getPrivate().getEncoded()));
  }

  @Test
  void secretsStayInTheHsmsByDefault() throws Exception {
    SecretKey secret = generateAes(HSM);
    assertNull(secret.getEncoded());
    assertNull(secret.getFormat());
    assertNull(
        ((RSAPrivateCrtKey) imported(softwarePair("RSA")).getPrivate()).getPrivateExponent());
    assertNull(((ECPrivateKey) imported(softwarePair("EC")).getPrivate()).getS());
    assertThrows(
        NotSerializableException.class,
        () -> new ObjectOutputStream(OutputStream.nullOutputStream()).writeObject(secret));
  }

  @Test
  void configureJceEnablesClearExtraction(@TempDir Path directory) throws Exception {
    Path config =
        Files.copy(
            Path.of(System.getenv("CLOUDHSM_CONFIG_FILENAME")), directory.resolve("jce.cfg"));
    run(
        "configure-jce --enable-clear-key-extraction-in-software --hsm-ca-cert "
            + System.getenv("CLOUDHSM_CLUSTER_DIR")
            + "/customerCA.crt --config "
            + config);
    Provider provider = logIn(providerWith(Map.of("CLOUDHSM_CONFIG_FILENAME", config.toString())));
    assertArrayEquals(
        bytes(32),
        SecretKeyFactory.getInstance("AES", provider)
            .generateSecret(new SecretKeySpec(bytes(32), "AES"))
            .getEncoded());
    assertNull(generateAes(provider, KeyAttribute.EXTRACTABLE, false).getEncoded());
    assertNull(generateAes(provider, KeyAttribute.WRAP_WITH_TRUSTED, true).getEncoded());
    RSAPrivateCrtKey rsa = (RSAPrivateCrtKey) softwarePair("RSA").getPrivate();
    assertEquals(
        rsa.getPrimeP(),
        ((RSAPrivateCrtKey) KeyFactory.getInstance("RSA", provider).translateKey(rsa)).getPrimeP());
    ECPrivateKey ec = (ECPrivateKey) softwarePair("EC").getPrivate();
    assertEquals(
        ec.getS(), ((ECPrivateKey) KeyFactory.getInstance("EC", provider).translateKey(ec)).getS());
  }

  @Test
  void destroyDeletesEveryKindOfKey() throws Exception {
    KeyPair pair =
        generatePair(
            "EC",
            new KeyPairAttributesMap(
                attributes(KeyAttribute.LABEL, "doomed"),
                attributes(KeyAttribute.LABEL, "doomed")));
    Set<Key> keys =
        Set.of(
            pair.getPublic(),
            pair.getPrivate(),
            generateAes(HSM, KeyAttribute.LABEL, "doomed", KeyAttribute.TOKEN, true));
    List<Key> found = keyStore(HSM).getKeys(attributes(KeyAttribute.LABEL, "doomed"));
    assertEquals(keys, new HashSet<>(found));
    for (Key key : found) {
      ((Destroyable) key).destroy();
      assertTrue(((Destroyable) key).isDestroyed());
    }
    assertNull(keyStore(HSM).getKey("doomed", null));
    assertThrows(
        SignatureException.class,
        () -> sign(Signature.getInstance("SHA256withECDSA", HSM), pair.getPrivate(), bytes(1)));
    assertThrows(DestroyFailedException.class, pair.getPrivate()::destroy);
  }

  private static void assertImports(
      String algorithm, String signature, KeySpec publicSpec, KeySpec privateSpec)
      throws Exception {
    KeyFactory factory = KeyFactory.getInstance(algorithm, HSM);
    PublicKey expected = softwarePair(algorithm).getPublic();
    assertArrayEquals(expected.getEncoded(), factory.generatePublic(publicSpec).getEncoded());
    byte[] signed =
        sign(Signature.getInstance(signature, HSM), factory.generatePrivate(privateSpec), bytes(3));
    assertTrue(verify(Signature.getInstance(signature), expected, bytes(3), signed));
  }

  /** Returns the names of the attributes that are true. */
  private static String flags(Key key) throws Exception {
    KeyAttributesMap map =
        key instanceof SecretKey secret
            ? (KeyAttributesMap)
                SecretKeyFactory.getInstance(key.getAlgorithm(), HSM)
                    .getKeySpec(secret, KeyAttributesMap.class)
            : KeyFactory.getInstance(key.getAlgorithm(), HSM)
                .getKeySpec(key, KeyAttributesMap.class);
    return String.join(
        " ",
        Stream.of(KeyAttribute.values())
            .filter(attribute -> Boolean.TRUE.equals(map.get(attribute)))
            .map(Enum::name)
            .sorted()
            .toList());
  }
}
