import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;
import java.security.AuthProvider;
import java.security.KeyPairGenerator;
import java.security.PrivateKey;
import java.security.Security;
import java.security.Signature;
import java.util.Scanner;
import javax.security.auth.callback.PasswordCallback;

/**
 * For each count on standard input, signs that many times and prints the mean time in nanoseconds.
 * The arguments are the PIN and, to use SunPKCS11, its configuration.
 */
class Sign {
  public static void main(String[] arguments) throws Exception {
    AuthProvider provider =
        arguments.length == 1
            ? new CloudHsmProvider()
            : (AuthProvider) Security.getProvider("SunPKCS11").configure(arguments[1]);
    provider.login(
        null,
        callbacks -> ((PasswordCallback) callbacks[0]).setPassword(arguments[0].toCharArray()));
    KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA", provider);
    generator.initialize(2048);
    PrivateKey key = generator.generateKeyPair().getPrivate();
    Signature signature = Signature.getInstance("SHA256withRSA", provider);
    for (Scanner counts = new Scanner(System.in); counts.hasNextInt(); ) {
      int count = counts.nextInt();
      long start = System.nanoTime();
      for (int i = 0; i < count; i++) {
        signature.initSign(key);
        signature.update(new byte[32]);
        signature.sign();
      }
      System.out.println((System.nanoTime() - start) / count);
    }
  }
}
