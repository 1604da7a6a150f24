import com.amazonaws.cloudhsm.jce.provider.CloudHsmProvider;

/** Logs in with HSM_USER and HSM_PASSWORD. */
public class Login {
  public static void main(String[] arguments) throws Exception {
    new CloudHsmProvider();
  }
}
