import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.amazonaws.cloudhsm.jce.jni.exception.ProviderException;
import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMapBuilder;
import java.security.Provider;
import javax.crypto.Cipher;
import javax.crypto.KeyGenerator;
import javax.crypto.SecretKey;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * A failover test. It needs a cluster and a login, as in {@code HSM_USER=app HSM_PASSWORD=password1
 * hsmd exec --nodes 3 -- mvn test}.
 */
class FailoverTest {
  @AfterEach
  void endFaults() throws Exception {
    fault("server all is back");
  }

  @Test
  void aTokenKeyOutlivesAnyOneHsm() throws Exception {
    Provider hsm = new CloudHsmProvider();
    KeyGenerator generator = KeyGenerator.getInstance("AES", hsm);
    generator.init(new KeyAttributesMapBuilder().put(KeyAttribute.TOKEN, true).build());
    SecretKey key = generator.generateKey();

    byte[] plaintext = "4111 1111 1111 1111".getBytes(UTF_8);
    Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding", hsm);
    cipher.init(Cipher.ENCRYPT_MODE, key);
    byte[] ciphertext = cipher.doFinal(plaintext);
    cipher.init(Cipher.DECRYPT_MODE, key, cipher.getParameters());

    for (int server = 0; server < 3; server++) {
      fault("server " + server + " is down");
      assertArrayEquals(plaintext, cipher.doFinal(ciphertext));
      fault("server " + server + " is back");
    }

    fault("server all is down");
    assertThrows(ProviderException.class, () -> cipher.doFinal(ciphertext));
  }

  private static void fault(String fault) throws Exception {
    assertEquals(0, new ProcessBuilder(("hsmd fault " + fault).split(" ")).start().waitFor());
  }
}
