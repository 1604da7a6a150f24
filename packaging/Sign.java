import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Provider;
import java.security.Signature;

/**
 * For packaging/try: signs through the JCE provider under {@code hsmd exec}, and verifies with the
 * JDK's own.
 */
class Sign {
  public static void main(String[] arguments) throws Exception {
    Provider provider = new CloudHsmProvider();
    KeyPair pair = KeyPairGenerator.getInstance("EC", provider).generateKeyPair();
    Signature signer = Signature.getInstance("SHA256withECDSA", provider);
    signer.initSign(pair.getPrivate());
    Signature verifier = Signature.getInstance("SHA256withECDSA", "SunEC");
    verifier.initVerify(pair.getPublic());
    if (!verifier.verify(signer.sign())) {
      throw new AssertionError("the signature is invalid");
    }
  }
}
