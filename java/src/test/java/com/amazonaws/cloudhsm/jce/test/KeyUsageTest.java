package com.amazonaws.cloudhsm.jce.test;

import static com.amazonaws.cloudhsm.jce.test.Fixtures.HSM;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.attributes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.bytes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generateAes;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.generatePair;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.run;
import static com.amazonaws.cloudhsm.jce.test.Fixtures.sign;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.amazonaws.cloudhsm.jce.jni.exception.KeyUsageException;
import com.amazonaws.cloudhsm.jce.provider.attributes.EcParams;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyPairAttributesMap;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.PrivateKey;
import java.security.Signature;
import javax.crypto.Cipher;
import javax.crypto.Mac;
import javax.crypto.SecretKey;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A key that may not do an operation gives that reason, whether or not the provider is named. */
class KeyUsageTest {
  @ParameterizedTest
  @CsvSource({
    "RSA,SIGN,SHA256withRSA",
    "EC,SIGN,SHA256withECDSA",
    "Ed25519,SIGN,Ed25519",
    "RSA,DECRYPT,RSA/ECB/OAEPPadding",
    "RSA,UNWRAP,RSA/ECB/PKCS1Padding",
    "AES,SIGN,HmacSHA256",
    "AES,ENCRYPT,AES/GCM/NoPadding",
    "AES,DECRYPT,AES/ECB/NoPadding"
  })
  void aDeniedUseIsTheReason(String algorithm, KeyAttribute use, String name) throws Exception {
    Key key = keyWithout(algorithm, use);
    Throwable named = assertThrows(InvalidKeyException.class, () -> use(key, use, name, true));
    assertInstanceOf(KeyUsageException.class, named.getCause());
    Class<? extends Exception> expected =
        key instanceof PrivateKey ? KeyUsageException.class : InvalidKeyException.class;
    Throwable unnamed = assertThrows(expected, () -> use(key, use, name, false));
    for (Throwable thrown : new Throwable[] {named, unnamed}) {
      assertTrue(
          thrown.getMessage().matches(".* " + use + " is not true.*denied.*"), thrown::toString);
    }
  }

  @Test
  void aUseThatIsDeniedLaterIsTheReason() throws Exception {
    SecretKey key = generateAes(HSM, KeyAttribute.LABEL, "revoked", KeyAttribute.TOKEN, true);
    use(key, KeyAttribute.SIGN, "AESCMAC", true);
    run("cloudhsm-cli key set-attribute --filter attr.label=revoked --name sign --value false");
    assertThrows(KeyUsageException.class, () -> use(key, KeyAttribute.SIGN, "AESCMAC", true));
    key.destroy();
  }

  private static Key keyWithout(String algorithm, KeyAttribute use) throws Exception {
    if (algorithm.equals("AES")) {
      return generateAes(HSM, use, false, KeyAttribute.LABEL, "denied");
    }
    KeyAttributesMap parameters =
        switch (algorithm) {
          case "RSA" -> attributes(KeyAttribute.MODULUS_BITS, 2048);
          case "EC" -> attributes(KeyAttribute.EC_PARAMS, EcParams.EC_CURVE_PRIME256);
          default -> attributes();
        };
    KeyAttributesMap denied = attributes(use, false, KeyAttribute.LABEL, "denied");
    return generatePair(algorithm, new KeyPairAttributesMap(parameters, denied)).getPrivate();
  }

  private static void use(Key key, KeyAttribute use, String name, boolean isNamed)
      throws Exception {
    if (use == KeyAttribute.SIGN && key instanceof PrivateKey privateKey) {
      sign(
          isNamed ? Signature.getInstance(name, HSM) : Signature.getInstance(name),
          privateKey,
          bytes(3));
    } else if (use == KeyAttribute.SIGN) {
      Mac mac = isNamed ? Mac.getInstance(name, HSM) : Mac.getInstance(name);
      mac.init(key);
      mac.doFinal(bytes(3));
    } else {
      Cipher cipher = isNamed ? Cipher.getInstance(name, HSM) : Cipher.getInstance(name);
      if (use == KeyAttribute.UNWRAP) {
        cipher.init(Cipher.UNWRAP_MODE, key);
        cipher.unwrap(new byte[256], "AES", Cipher.SECRET_KEY);
      } else {
        cipher.init(use == KeyAttribute.ENCRYPT ? Cipher.ENCRYPT_MODE : Cipher.DECRYPT_MODE, key);
        cipher.doFinal(new byte[256]);
      }
    }
  }
}
