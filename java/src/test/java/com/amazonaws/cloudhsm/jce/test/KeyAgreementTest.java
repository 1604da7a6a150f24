package com.amazonaws.cloudhsm.jce.test;

import static com.amazonaws.cloudhsm.jce.test.Fixtures.HSM;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.attributes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generateAes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.logIn;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.providerWith;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.run;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.softwarePair;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.amazonaws.cloudhsm.jce.jni.exception.KeyUsageException;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyPairAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.spec.EcdhWithX963KdfParamSpec;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.AlgorithmParameters;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidKeyException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.security.Security;
import java.security.interfaces.ECPublicKey;
import java.security.spec.ECFieldFp;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import javax.crypto.Cipher;
import javax.crypto.KeyAgreement;
import javax.crypto.ShortBufferException;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** ECDH without a key derivation function. */
class KeyAgreementTest {
  @TempDir static Path directory;
  private static Provider provider;

  @BeforeAll
  static void enable() throws Exception {
    provider = configured("CLOUDHSM_CONFIG_FILENAME", "");
  }

  @Test
  void onlyTheOptionAddsTheAlgorithmAndItRevealsNothingElse() throws Exception {
    assertThrows(NoSuchAlgorithmException.class, () -> KeyAgreement.getInstance("ECDH", HSM));
    assertTrue(run("configure-jce --help").contains("--enable-ecdh-without-kdf"));
    KeyPair ours = pair(provider, "secp256r1", KeyAttribute.DERIVE, true);
    assertNull(ours.getPrivate().getEncoded());
    assertNull(generateAes(provider).getEncoded());
    KeyAgreement withKdf = KeyAgreement.getInstance("ECDHwithX963SHA256KDF", provider);
    assertThrows(UnsupportedOperationException.class, phased(withKdf, ours, ours)::generateSecret);
  }

  @ParameterizedTest
  @CsvSource({"secp256r1,32", "secp384r1,48", "secp521r1,66"})
  void theSecretIsThatOfTheJdk(String curve, int length) throws Exception {
    KeyPairGenerator generator = KeyPairGenerator.getInstance("EC", "SunEC");
    generator.initialize(new ECGenParameterSpec(curve));
    for (Provider cluster : List.of(provider, configured("FIPS_CONFIG_FILENAME", ""))) {
      KeyPair theirs = generator.generateKeyPair();
      KeyPair ours =
          pair(cluster, curve, KeyAttribute.DERIVE, true, KeyAttribute.EXTRACTABLE, false);
      byte[] expected = jdkSecret(theirs, ours);
      assertEquals(length, expected.length);
      KeyAgreement agreement = phased(KeyAgreement.getInstance("ECDH", cluster), ours, theirs);
      assertArrayEquals(expected, agreement.generateSecret());
      assertThrows(IllegalStateException.class, agreement::generateSecret);

      agreement.doPhase(theirs.getPublic(), true);
      byte[] buffer = new byte[length + 1];
      assertThrows(ShortBufferException.class, () -> agreement.generateSecret(buffer, 2));
      assertEquals(length, agreement.generateSecret(buffer, 1));
      assertArrayEquals(expected, Arrays.copyOfRange(buffer, 1, length + 1));

      agreement.doPhase(theirs.getPublic(), true);
      assertArrayEquals(expected, agreement.generateSecret("TlsPremasterSecret").getEncoded());
    }
  }

  /** The JDK has no ECDH on this curve. */
  @Test
  void bothSidesAgreeOnP224() throws Exception {
    KeyPair one = pair(provider, "secp224r1", KeyAttribute.DERIVE, true);
    KeyPair other = pair(provider, "secp224r1", KeyAttribute.DERIVE, true);
    byte[] secret = phased(ecdh(), one, other).generateSecret();
    assertEquals(28, secret.length);
    assertArrayEquals(secret, phased(ecdh(), other, one).generateSecret());
  }

  @Test
  void aKeyInTheHsmsIsTheEndOfTheSecret() throws Exception {
    KeyPair ours = pair(provider, "secp256r1", KeyAttribute.DERIVE, true);
    KeyAgreement agreement = ecdh();
    agreement.init(ours.getPrivate(), attributes(KeyAttribute.SIZE, 128));
    agreement.doPhase(softwarePair("EC").getPublic(), true);
    Cipher hsm = Cipher.getInstance("AES/ECB/NoPadding", provider);
    hsm.init(Cipher.ENCRYPT_MODE, agreement.generateSecret("AES"));
    Cipher jdk = Cipher.getInstance("AES/ECB/NoPadding", "SunJCE");
    byte[] secret = jdkSecret(softwarePair("EC"), ours);
    jdk.init(Cipher.ENCRYPT_MODE, new SecretKeySpec(secret, 16, 16, "AES"));
    assertArrayEquals(jdk.doFinal(new byte[16]), hsm.doFinal(new byte[16]));
  }

  @Test
  void unfitKeysAndParametersAreRefused() throws Exception {
    KeyPair guarded =
        pair(
            provider, "secp256r1", KeyAttribute.DERIVE, true, KeyAttribute.WRAP_WITH_TRUSTED, true);
    KeyAgreement agreement = phased(ecdh(), guarded, guarded);
    String message = assertThrows(KeyUsageException.class, agreement::generateSecret).getMessage();
    assertTrue(message.contains("WRAP_WITH_TRUSTED"), message);
    EcdhWithX963KdfParamSpec kdf = new EcdhWithX963KdfParamSpec(new byte[1], attributes());
    assertThrows(
        InvalidAlgorithmParameterException.class, () -> ecdh().init(guarded.getPrivate(), kdf));
    for (KeyPair unfit :
        List.of(
            pair(provider, "secp256r1"), pair(provider, "secp256k1", KeyAttribute.DERIVE, true))) {
      assertThrows(InvalidKeyException.class, () -> ecdh().init(unfit.getPrivate()));
    }
  }

  @ParameterizedTest
  @CsvSource({"secp224r1", "secp256r1", "secp384r1", "secp521r1"})
  void aPointOffTheCurveIsRefusedInDoPhase(String curve) throws Exception {
    KeyPair ours = pair(provider, curve, KeyAttribute.DERIVE, true);
    ECPublicKey valid = (ECPublicKey) ours.getPublic();
    BigInteger p = ((ECFieldFp) valid.getParams().getCurve().getField()).getP();
    BigInteger x = valid.getW().getAffineX();
    BigInteger y = valid.getW().getAffineY();
    for (String algorithm : List.of("ECDH", "ECDHwithX963SHA256KDF")) {
      KeyAgreement agreement = KeyAgreement.getInstance(algorithm, provider);
      agreement.init(ours.getPrivate());
      for (ECPoint point :
          List.of(
              new ECPoint(x, y.add(BigInteger.ONE)),
              new ECPoint(x.add(p), y),
              new ECPoint(x, y.negate()),
              new ECPoint(BigInteger.ZERO, BigInteger.ZERO),
              ECPoint.POINT_INFINITY)) {
        Peer peer = new Peer(point, valid.getParams());
        assertThrows(InvalidKeyException.class, () -> agreement.doPhase(peer, true));
      }
      agreement.doPhase(new Peer(new ECPoint(x, p.subtract(y)), valid.getParams()), true);
    }
  }

  @Test
  void noKeyIsLeftInTheHsm() throws Exception {
    Provider single = configured("FIPS_CONFIG_FILENAME", "");
    KeyPair ours = pair(single, "secp256r1", KeyAttribute.DERIVE, true);
    Path hsm = Path.of(System.getenv("FIPS_CONFIG_FILENAME")).resolveSibling("hsm0");
    long before = deletions(hsm);
    phased(KeyAgreement.getInstance("ECDH", single), ours, ours).generateSecret();
    // The secret, and the transport key of its export.
    assertEquals(before + 2, deletions(hsm));
  }

  @ParameterizedTest
  @CsvSource({"0", "1", "2", "3", "4", "5"})
  void aLostResponseCostsNoSecret(int requests) throws Exception {
    Provider fresh = configured("CLOUDHSM_CONFIG_FILENAME", "");
    KeyPair ours = pair(fresh, "secp256r1", KeyAttribute.DERIVE, true, KeyAttribute.TOKEN, true);
    KeyAgreement agreement = KeyAgreement.getInstance("ECDH", fresh);
    String fault = "server 0 loses an answer after " + requests;
    run("hsmd fault " + fault);
    byte[] secret = phased(agreement, ours, softwarePair("EC")).generateSecret();
    run("hsmd fault --fired " + fault);
    assertArrayEquals(jdkSecret(softwarePair("EC"), ours), secret);
    ours.getPrivate().destroy();
  }

  @Test
  void theJdkStillGetsTheKeysThatOnlyItCanUse() throws Exception {
    Provider first =
        configured("CLOUDHSM_CONFIG_FILENAME", " --enable-clear-key-extraction-in-software");
    KeyPair extractable = pair(first, "secp256r1");
    Security.removeProvider("CloudHSM");
    Security.insertProviderAt(first, 1);
    try {
      for (KeyPair pair : List.of(softwarePair("EC"), extractable)) {
        KeyAgreement any = phased(KeyAgreement.getInstance("ECDH"), pair, softwarePair("EC"));
        assertArrayEquals(jdkSecret(softwarePair("EC"), pair), any.generateSecret());
      }
    } finally {
      Security.removeProvider("CloudHSM");
      Security.addProvider(HSM);
    }
  }

  /** A public key that no key factory has validated. */
  private record Peer(ECPoint getW, ECParameterSpec getParams) implements ECPublicKey {
    @Override
    public String getAlgorithm() {
      return "EC";
    }

    @Override
    public String getFormat() {
      return null;
    }

    @Override
    public byte[] getEncoded() {
      return null;
    }
  }

  /** Returns a provider for the configuration in this variable, with ECDH and further options. */
  private static Provider configured(String variable, String options) throws Exception {
    Path original = Path.of(System.getenv(variable));
    Path copy = Files.copy(original, Files.createTempDirectory(directory, "").resolve("jce.cfg"));
    run(
        "configure-jce --enable-ecdh-without-kdf --hsm-ca-cert %s --config %s%s"
            .formatted(original.resolveSibling("customerCA.crt"), copy, options));
    return logIn(providerWith(Map.of("CLOUDHSM_CONFIG_FILENAME", copy.toString())));
  }

  private static KeyPair pair(Provider cluster, String curve, Object... ofPrivateKey)
      throws Exception {
    AlgorithmParameters parameters = AlgorithmParameters.getInstance("EC", "SunEC");
    parameters.init(new ECGenParameterSpec(curve));
    KeyPairGenerator generator = KeyPairGenerator.getInstance("EC", cluster);
    generator.initialize(
        new KeyPairAttributesMap(
            attributes(KeyAttribute.EC_PARAMS, parameters.getEncoded()), attributes(ofPrivateKey)));
    return generator.generateKeyPair();
  }

  private static KeyAgreement ecdh() throws Exception {
    return KeyAgreement.getInstance("ECDH", provider);
  }

  private static KeyAgreement phased(KeyAgreement agreement, KeyPair own, KeyPair peer)
      throws Exception {
    agreement.init(own.getPrivate());
    agreement.doPhase(peer.getPublic(), true);
    return agreement;
  }

  private static byte[] jdkSecret(KeyPair own, KeyPair peer) throws Exception {
    return phased(KeyAgreement.getInstance("ECDH", "SunEC"), own, peer).generateSecret();
  }

  private static long deletions(Path hsm) throws Exception {
    return run("hsmd audit " + hsm).lines().filter(it -> it.contains("CN_DESTROY_OBJECT")).count();
  }
}
