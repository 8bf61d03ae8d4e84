// Writes subjects-jdkN.tsv and rules.tsv: java -cp kafka-clients-4.3.1.jar Record.java

import static java.nio.charset.StandardCharsets.*;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.Charset;
import java.util.HexFormat;
import javax.security.auth.x500.X500Principal;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

public class Record {
  static final HexFormat HEX = HexFormat.of();
  static final String CN = "550403", O = "55040a", EMAIL = "2a864886f70d010901";

  static byte[] der(int tag, byte[]... parts) {
    var body = new ByteArrayOutputStream();
    for (byte[] part : parts) body.writeBytes(part);
    var out = new ByteArrayOutputStream();
    out.write(tag);
    if (body.size() > 127) out.write(0x81);
    out.write(body.size());
    out.writeBytes(body.toByteArray());
    return out.toByteArray();
  }

  static byte[] ava(String oid, int tag, String text, Charset charset) {
    return der(0x30, der(6, HEX.parseHex(oid)), der(tag, text.getBytes(charset)));
  }

  static byte[] rdn(String oid, int tag, String text, Charset charset) {
    return der(0x31, ava(oid, tag, text, charset));
  }

  static byte[] rdn(String oid, String text) {
    return rdn(oid, 12, text, UTF_8);
  }

  // Both columns are hexadecimal: the DER encoding, and the name in UTF-8.
  static void subject(PrintStream out, byte[]... rdns) {
    byte[] name = der(0x30, rdns);
    String text = new X500Principal(name).getName();
    out.println(HEX.formatHex(name) + "\t" + HEX.formatHex(text.getBytes(UTF_8)));
  }

  static void subjects(PrintStream out) {
    subject(out, rdn("550406", 19, "DE", UTF_8), rdn(O, "Shop"), rdn(CN, "bob"),
        rdn(EMAIL, 22, "bob@example.org", UTF_8));
    subject(out, rdn("550408", "st"), rdn("550407", "l"), rdn("550409", "street"), rdn("55040b", "ou"),
        rdn("0992268993f22c640119", 22, "dc", UTF_8), rdn("0992268993f22c640101", "uid"));
    subject(out, rdn("550405", 19, "42", UTF_8), rdn("550404", "sn"), rdn("55042a", "gn"),
        rdn("55040c", "title"), rdn("2b0601040182373c020103", "private"));
    subject(out, rdn(O, "o"), der(0x31, ava(CN, 12, "a", UTF_8), ava("55040b", 12, "b", UTF_8)), rdn(CN, "c"));
    subject(out, rdn(EMAIL, 22, "x".repeat(130), UTF_8));
    for (String text : new String[] {"a,b+c<d>e;f\"g\\h", "a=b", "#a#b", "  a b  ", " ", "", "a\0b", "a\nb\tc",
        "\r a\r", "a/b'*\u007f", "J\u00fcrgen \u4e16\ud83d\ude00"}) {
      subject(out, rdn(CN, text));
    }
    subject(out, rdn(CN, 30, "J\u00fc,\u4e16", UTF_16BE));
    subject(out, rdn(CN, 20, "plain", ISO_8859_1));
    subject(out, rdn(CN, 20, "J\u00fcrgen", ISO_8859_1));
    subject(out, rdn(CN, 20, "J\u00fcrgen", UTF_8));
    subject(out, rdn(CN, 28, "ab", Charset.forName("UTF-32BE")));
    subject(out, rdn(CN, 18, "123", UTF_8));
    subject(out);
  }

  // Rules, subject, and the user name, "!unmatched" or "!invalid".
  static void rules(PrintStream out) {
    String[] subjects = {"CN=Bob,OU=ServiceUsers,O=Shop,C=DE", "CN=a/b,OU=x", "OU=only", "cn=J\u00fcrgen,O=x"};
    for (String rules : new String[] {"DEFAULT", "", "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/",
        "RULE:^CN=(.*?),OU=(.*?),O=(.*?),C=(.*?)$/$1@$2/L, RULE:^.*[Cc][Nn]=([a-zA-Z0-9./]*).*$/$1/U,DEFAULT",
        "RULE:^CN=(.*?),OU=(.*?),O=(.*?),C=(.*?)$/$1@$2/L, RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U,DEFAULT",
        "RULE:^CN=a\\/(b),.*$/x\\/$1/ , DEFAULT", "RULE:CN=([^,]*).*/$1/", "RULE:(.*)/<$1>/", "RULE:.*/all/",
        "RULE:^CN=(\\w+),.*$/$0|$10|\\$1/", "RULE:^CN=(\\w+),.*$/$1$2/", "RULE:^(?:CN|OU)=(\\w{3,4})(,.*)?$/$1$2/",
        "RULE:(?i)^cn=([^,]+),.*$/$1/", "RULE:^CN=(?<user>[^,]+),.*$/${user}/", "RULE:^CN=(\\p{Alpha}+),.*$/$1/",
        "DEFAULT,RULE:.*/never/", "DEFAULT,", "RULE:^CN=(.*)$/$1", "RULE:(/x/", "RULE:.*/x/X", "default"}) {
      for (String subject : subjects) {
        String user;
        try {
          user = SslPrincipalMapper.fromRules(rules).getName(subject);
        } catch (java.io.IOException e) {
          user = "!unmatched";
        } catch (RuntimeException e) {
          user = "!invalid";
        }
        out.println(rules + "\t" + subject + "\t" + user);
      }
    }
  }

  public static void main(String[] arguments) throws Exception {
    subjects(new PrintStream("subjects-jdk" + Runtime.version().feature() + ".tsv", UTF_8));
    rules(new PrintStream("rules.tsv", UTF_8));
  }
}
