#include "tests/server/net/served_log.h"
#include "tests/server/node/node_testing.h"
#include "tests/support/captured_log.h"

#include <weir/log/cluster_admin.h>
#include <weir/log/kafka_backend.h>
#include <weir/log/shared_log.h>

#include <gmock/gmock.h>

#include <csignal>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

namespace weir::log::certificate_trust_test {

using ::testing::HasSubstr;
using ::testing::Not;

struct Identity {
  std::shared_ptr<EVP_PKEY> key;
  std::shared_ptr<X509> certificate;
};
using Subject = std::vector<std::pair<const char*, const char*>>;
struct Terms {
  std::string address = {};  // empty: a CA
  int seconds_left = 3600;
};

// Self-signed if `issuer` is null.
Identity issue(const Identity* issuer, const Subject& subject, const Terms& terms = {}) {
  Identity made{{EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free},
                {X509_new(), X509_free}};
  X509* const certificate = made.certificate.get();
  for (const auto& [field, value] : subject) {
    X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), field, MBSTRING_UTF8,
                               reinterpret_cast<const unsigned char*>(value), -1, -1, 0);
  }
  const Identity& signer = issuer != nullptr ? *issuer : made;
  X509_set_issuer_name(certificate, X509_get_subject_name(signer.certificate.get()));
  X509_gmtime_adj(X509_getm_notBefore(certificate), -7200);
  X509_gmtime_adj(X509_getm_notAfter(certificate), terms.seconds_left);
  X509_set_pubkey(certificate, made.key.get());
  X509_set_version(certificate, X509_VERSION_3);
  const bool is_ca = terms.address.empty();
  X509_EXTENSION* const extension =
      X509V3_EXT_conf_nid(nullptr, nullptr, is_ca ? NID_basic_constraints : NID_subject_alt_name,
                          is_ca ? "critical,CA:TRUE" : fmt::format("IP:{}", terms.address).c_str());
  X509_add_ext(certificate, extension, -1);
  X509_EXTENSION_free(extension);
  X509_sign(certificate, signer.key.get(), EVP_sha256());
  return made;
}

// The JDK's name for kBob, and that of Weir 0.2.
const Subject kBob{{"C", "DE"}, {"O", "Shop"}, {"CN", "bob"}, {"emailAddress", "bob@example.org"}};
constexpr const char* kJavaBob =
    "User:1.2.840.113549.1.9.1=#160f626f62406578616d706c652e6f7267,CN=bob,O=Shop,C=DE";
constexpr const char* kFormerBob = "User:emailAddress=bob@example.org,CN=bob,O=Shop,C=DE";

// A root with two intermediate CAs. The trust store has only the first.
class CertificateTrust : public net_testing::ServedLog {
 protected:
  std::string write_pem(const std::vector<Identity>& chain, const Identity* key_owner) {
    std::string path = scratch_.path(fmt::format("{}.pem", ++files_));
    const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(path.c_str(), "w"), BIO_free);
    for (const Identity& identity : chain) {
      PEM_write_bio_X509(file.get(), identity.certificate.get());
    }
    if (key_owner != nullptr) {
      PEM_write_bio_PrivateKey(file.get(), key_owner->key.get(), nullptr, nullptr, 0, nullptr,
                               nullptr);
    }
    return path;
  }
  std::string key_store(const Identity& issuer, const Subject& subject,
                        const Terms& terms = {"127.0.0.1"}) {
    const Identity leaf = issue(&issuer, subject, terms);
    return write_pem({leaf, issuer}, &leaf);
  }
  Properties with_tls(Properties properties) {
    properties.insert({{"listeners", "SSL://127.0.0.1:0"},
                       {"ssl.client.auth", "required"},
                       {"ssl.keystore.location", key_store(kafka_ca_, {{"CN", "server"}})},
                       {"ssl.truststore.location", trust_store_}});
    return properties;
  }
  Properties client_of(const std::string& identity) const {
    return {{"security.protocol", "SSL"},
            {"ssl.ca.location", trust_store_},
            {"ssl.certificate.location", identity},
            {"ssl.key.location", identity}};
  }
  // With Weir's own TLS client.
  bool admits(const std::string& identity) const {
    const auto admin =
        ClusterAdmin::open(server_->addresses().front(), {.properties = client_of(identity)});
    return admin.ok() && (*admin)->cluster().ok();
  }
  // With one attempt of a client that accepts any server.
  bool answers(const std::string& identity) const {
    const auto previous = std::signal(SIGPIPE, SIG_IGN);
    const net_testing::RawClient client(server_->addresses().front());
    const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(
        SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
    SSL_CTX_use_certificate_chain_file(context.get(), identity.c_str());
    SSL_CTX_use_PrivateKey_file(context.get(), identity.c_str(), SSL_FILETYPE_PEM);
    const std::unique_ptr<SSL, decltype(&SSL_free)> ssl(SSL_new(context.get()), SSL_free);
    SSL_set_fd(ssl.get(), client.descriptor());
    std::string bytes = net_testing::request_bytes(protocol::MetadataRequest(), 1);
    const bool is_answered =
        SSL_connect(ssl.get()) == 1 &&
        SSL_write(ssl.get(), bytes.data(), static_cast<int>(bytes.size())) > 0 &&
        SSL_read(ssl.get(), bytes.data(), 4) == 4;
    ERR_clear_error();
    std::signal(SIGPIPE, previous);
    return is_answered;
  }
  // With librdkafka.
  Result<std::unique_ptr<KafkaBackend>> connect(const std::string& identity) const {
    return KafkaBackend::open(server_->addresses().front(), {.properties = client_of(identity)});
  }
  bool may_create_topics(const std::string& identity) {
    return connect(identity).value()->admin().create_topic({fmt::format("t{}", ++files_)}).ok();
  }
  std::string warnings() {
    server_.reset();
    return captured_.text();
  }
  void TearDown() override { server_.reset(); }

  int files_ = 0;
  const Identity root_ = issue(nullptr, {{"CN", "root"}});
  const Identity kafka_ca_ = issue(&root_, {{"CN", "kafka-ca"}});
  const Identity laptop_ca_ = issue(&root_, {{"CN", "laptop-ca"}});
  const std::string trust_store_ = write_pem({kafka_ca_}, nullptr);
  const std::string bob_ = key_store(kafka_ca_, kBob);
  weir::testing::CapturedLog captured_;
};

TEST_F(CertificateTrust, AnIntermediateCaIsTrustedWithoutItsSiblings) {
  serve(with_tls({}));
  EXPECT_TRUE(admits(bob_));
  EXPECT_TRUE(connect(bob_).ok());
  EXPECT_TRUE(answers(bob_));
  EXPECT_FALSE(answers(key_store(laptop_ca_, kBob)));
  EXPECT_FALSE(answers(key_store(kafka_ca_, {{"CN", "old"}}, {"127.0.0.1", -60})));
  EXPECT_THAT(warnings(), HasSubstr("unable to get local issuer certificate (the certificate of "
                                    "\"CN=laptop-ca\", issued by \"CN=root\")"));
  EXPECT_THAT(warnings(), HasSubstr("certificate has expired (the certificate of \"CN=old\""));
}

TEST_F(CertificateTrust, ClientsThatTrustAnIntermediateCaStillVerifyTheServer) {
  const Identity impostor = issue(&root_, {{"CN", "kafka-ca"}});
  const Identity forged = issue(&impostor, {{"CN", "server"}}, {"127.0.0.1"});
  for (const std::string& wrong :
       {key_store(laptop_ca_, {{"CN", "server"}}), write_pem({forged}, &forged),
        key_store(kafka_ca_, {{"CN", "server"}}, {"127.0.0.2"}),
        key_store(kafka_ca_, {{"CN", "server"}}, {"127.0.0.1", -60})}) {
    serve(with_tls({{"ssl.keystore.location", wrong}}));
    EXPECT_FALSE(admits(bob_)) << wrong;
    EXPECT_FALSE(connect(bob_).ok()) << wrong;
  }
}

TEST_F(CertificateTrust, AnExpiredCertificateIsReportedAtStartup) {
  serve(with_tls({}));
  EXPECT_THAT(warnings(), Not(HasSubstr("expired")));
  serve(with_tls(
      {{"ssl.keystore.location", key_store(kafka_ca_, {{"CN", "old"}}, {"127.0.0.1", -60})}}));
  EXPECT_THAT(warnings(), ::testing::ContainsRegex("certificate of \"CN=old\" in .* expired at 2"));
}

TEST_F(CertificateTrust, AKeyStoreInTheWrongOrderIsExplained) {
  const Identity own = issue(&kafka_ca_, {{"CN", "server"}}, {"127.0.0.1"});
  const auto problem = [&](const std::string& file) {
    return Server::start(*log_, {.properties = with_tls({{"ssl.keystore.location", file}})})
        .error()
        .message();
  };
  EXPECT_THAT(problem(write_pem({kafka_ca_, own}, &own)),
              HasSubstr("belongs to \"CN=server\"; put that certificate first"));
  EXPECT_THAT(problem(write_pem({own}, &root_)),
              HasSubstr("the private key of the certificate of \"CN=server\""));
}

TEST_F(CertificateTrust, BothSpellingsOfASubjectWorkInSuperUsersAndAcls) {
  for (const char* bob : {kJavaBob, kFormerBob}) {
    const std::string address = serve(with_tls({{"listeners", "PLAINTEXT://127.0.0.1:0"},
                                                {"authorizer.class.name", "StandardAuthorizer"},
                                                {"super.users", "User:ANONYMOUS"}}));
    const net_testing::RawClient admin(address);
    admin.call(protocol::DeleteAclsRequest{{{1, {}, 1, {}, {}, 1, 1}}}, 1);
    admin.call(protocol::CreateAclsRequest{{{2, "*", 3, "User:*", "*", 2, 3},
                                            {2, "*", 3, bob, "*", 5, 2}}},  // deny Create
               1);
    serve(with_tls({{"authorizer.class.name", "StandardAuthorizer"}}));
    EXPECT_TRUE(may_create_topics(key_store(kafka_ca_, {{"CN", "alice"}})));
    EXPECT_FALSE(may_create_topics(bob_)) << bob;
    serve(with_tls({{"authorizer.class.name", "StandardAuthorizer"}, {"super.users", bob}}));
    EXPECT_TRUE(may_create_topics(bob_)) << bob;
  }
  EXPECT_THAT(warnings(),
              HasSubstr(fmt::format("principal=\"{}\" host=127.0.0.1 operation=Create", kJavaBob)));
}

TEST_F(CertificateTrust, MappingRulesNameTheUser) {
  serve(with_tls({{"authorizer.class.name", "StandardAuthorizer"},
                  {"super.users", "User:BOB"},
                  {"ssl.principal.mapping.rules", "RULE:^.*CN=(.*),O=Shop.*$/$1/U"}}));
  EXPECT_TRUE(may_create_topics(bob_));
  EXPECT_FALSE(may_create_topics(key_store(kafka_ca_, {{"O", "Shop"}, {"CN", "eve"}})));
  EXPECT_THAT(warnings(), HasSubstr("principal=\"User:EVE\""));
  serve(with_tls({{"ssl.principal.mapping.rules", "RULE:^CN=(.*),O=Other$/$1/"}}));
  EXPECT_FALSE(answers(bob_));
  EXPECT_THAT(warnings(), HasSubstr("ssl.principal.mapping.rules gives no user for"));
}

// Node 1 is known by its subject in the spelling of Weir 0.2, and node 2 by a mapped name.
TEST_F(CertificateTrust, NodesTrustAnIntermediateCaAndRecognizeEachOther) {
  const std::string host = net_testing::private_host();
  std::vector<std::unique_ptr<SharedLog>> nodes;
  for (const Subject& subject : {kBob, Subject{{"CN", "node2"}}}) {
    SharedLogOptions options;
    options.server.properties =
        with_tls({{"listeners", fmt::format("SSL://{}:0", host)},
                  {"ssl.keystore.location", key_store(kafka_ca_, subject, {host})},
                  {"ssl.principal.mapping.rules", "RULE:^CN=(node.)$/$1/,DEFAULT"},
                  {"authorizer.class.name", "StandardAuthorizer"},
                  {"super.users", fmt::format("{};User:node2", kFormerBob)}});
    options.log = {.wal_file_bytes_min = 1U << 16U, .disk_reserve_bytes = 0};
    options.cluster = {.cluster_id = "ours",
                       .node_id = static_cast<std::int32_t>(nodes.size() + 1),
                       .voters = fmt::format("1@{0}:19161,2@{0}:19162", host),
                       .client_properties = {{"default.api.timeout.ms", "120000"}}};
    nodes.push_back(
        SharedLog::open(scratch_.path(fmt::format("node{}", nodes.size())), options).value());
  }
  for (const auto& node : nodes) {
    const auto created = node->admin().create_topic({fmt::format("t{}", ++files_)});
    EXPECT_TRUE(created.ok()) << created.error().message();
  }
}

}  // namespace weir::log::certificate_trust_test
