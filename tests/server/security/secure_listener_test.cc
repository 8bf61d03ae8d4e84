#include "tests/server/net/served_log.h"
#include "tests/server/security/identity.h"
#include "tests/support/captured_log.h"

#include <weir/log/cluster_admin.h>
#include <weir/log/kafka_backend.h>

#include <gmock/gmock.h>

#include <csignal>
#include <openssl/ssl.h>

namespace weir::log::secure_listener_test {

using net_testing::RawClient;
using net_testing::request_bytes;
using net_testing::size_prefix;
using net_testing::write_identity;
using ::testing::HasSubstr;

class SecureListener : public net_testing::ServedLog {
 protected:
  SecureListener() {
    write_identity(server_pem_, "127.0.0.1", "key-secret");
    write_identity(alice_pem_, "alice");
    WEIR_ASSERT(add_user(scratch_.path("users"), "alice", "alice-secret").ok());
  }

  std::string serve_as(std::string_view security, Properties properties = {}) {
    properties.insert({{"listeners", fmt::format("{}://127.0.0.1:0", security)},
                       {"ssl.keystore.location", server_pem_},
                       {"ssl.key.password", "key-secret"},
                       {"ssl.truststore.location", alice_pem_},
                       {"weir.sasl.users.file", scratch_.path("users")}});
    return serve(properties);
  }
  Result<std::unique_ptr<KafkaBackend>> connect(const char* security, Properties properties) {
    properties.insert({{"security.protocol", security}, {"ssl.ca.location", server_pem_}});
    return KafkaBackend::open(server_->addresses().front(), {.properties = properties});
  }
  static Properties login(const char* mechanism, const char* password = "alice-secret") {
    return {{"sasl.mechanism", mechanism}, {"sasl.username", "alice"}, {"sasl.password", password}};
  }
  static Properties only_for(const char* principal) {
    return {{"authorizer.class.name", "StandardAuthorizer"}, {"super.users", principal}};
  }
  // Whether a TLS client that presents `identity`, if that is not empty, gets a response.
  bool is_served_with(const std::string& identity) {
    const auto previous = std::signal(SIGPIPE, SIG_IGN);
    const RawClient client(server_->addresses().front());
    const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(
        SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
    const std::unique_ptr<SSL, decltype(&SSL_free)> ssl(SSL_new(context.get()), SSL_free);
    if (!identity.empty()) {
      SSL_use_certificate_file(ssl.get(), identity.c_str(), SSL_FILETYPE_PEM);
      SSL_use_PrivateKey_file(ssl.get(), identity.c_str(), SSL_FILETYPE_PEM);
    }
    SSL_set_fd(ssl.get(), client.descriptor());
    std::string bytes = request_bytes(protocol::MetadataRequest(), 1);
    const bool is_served = SSL_connect(ssl.get()) == 1 &&
                           SSL_write(ssl.get(), bytes.data(), static_cast<int>(bytes.size())) > 0 &&
                           SSL_read(ssl.get(), bytes.data(), 4) == 4;
    std::signal(SIGPIPE, previous);
    return is_served;
  }
  std::string warnings() {
    server_.reset();
    return captured_.text();
  }
  void TearDown() override { EXPECT_THAT(warnings(), ::testing::Not(HasSubstr("-secret"))); }

  const std::string server_pem_ = scratch_.path("server.pem");
  const std::string alice_pem_ = scratch_.path("alice.pem");
  const std::string plain_token_ = fmt::format("{0}alice{0}alice-secret", '\0');
  weir::testing::CapturedLog captured_;
};

TEST_F(SecureListener, ServesClusterAdminOverTlsWithScram) {
  const std::string address = serve_as("SASL_SSL", only_for("User:alice"));
  const auto describe = [&](const char* password, const std::string& trusted) {
    Properties properties = login("SCRAM-SHA-256", password);
    properties.insert({{"security.protocol", "sasl_ssl"}, {"ssl.ca.location", trusted}});
    return ClusterAdmin::open(address, {.properties = properties}).value()->cluster();
  };
  EXPECT_EQ(describe("alice-secret", server_pem_).value().controller, 1);
  EXPECT_EQ(describe("wrong", server_pem_).error().code(), Errc::kUnauthorized);
  EXPECT_EQ(describe("alice-secret", alice_pem_).error().code(), Errc::kUnauthorized);
}

TEST_F(SecureListener, CarriesRecordsOverTlsWithSaslPlain) {
  serve_as("SASL_SSL", only_for("User:alice"));
  const auto backend = connect("SASL_SSL", login("PLAIN")).value();
  const std::string value(700'000, 'v');
  append(*backend, value, 12);
  const auto source = backend->make_source({}).value();
  ASSERT_TRUE(source->assign({{"t", PartitionId(0)}}).ok());
  ASSERT_TRUE(source->seek(0, Offset(0)).ok());
  int matching = 0;
  for (int poll = 0; poll < 60 && matching < 12; ++poll) {
    for (const RecordBlock& block : source->poll(std::chrono::seconds(1)).value()) {
      for (const RecordView& record : block.records) {
        matching += record.value.view() == value ? 1 : 0;
      }
    }
  }
  EXPECT_EQ(matching, 12);
}

TEST_F(SecureListener, AuthenticatesLibrdkafkaWithScram) {
  serve_as("SASL_PLAINTEXT");
  for (const char* mechanism : {"SCRAM-SHA-256", "SCRAM-SHA-512"}) {
    EXPECT_TRUE(connect("SASL_PLAINTEXT", login(mechanism)).ok()) << mechanism;
  }
  const auto refused = connect("SASL_PLAINTEXT", login("SCRAM-SHA-256", "wrong-secret"));
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().code(), Errc::kUnauthorized);
  EXPECT_THAT(warnings(), HasSubstr("wrong password for \"alice\""));
}

TEST_F(SecureListener, TakesThePrincipalFromTheClientCertificate) {
  Properties properties = only_for("User:CN=alice,O=Weir");
  properties["ssl.client.auth"] = "requested";
  serve_as("SSL", properties);
  const auto alice =
      connect("SSL", {{"ssl.certificate.location", alice_pem_}, {"ssl.key.location", alice_pem_}});
  EXPECT_TRUE(alice.value()->admin().create_topic({.name = "a"}).ok());
  EXPECT_FALSE(connect("SSL", {}).value()->admin().create_topic({.name = "b"}).ok());
}

TEST_F(SecureListener, RequiresATrustedClientCertificate) {
  serve_as("SSL", {{"ssl.client.auth", "required"}});
  write_identity(scratch_.path("other.pem"), "alice");
  EXPECT_TRUE(is_served_with(alice_pem_));
  EXPECT_FALSE(is_served_with(""));
  EXPECT_FALSE(is_served_with(scratch_.path("other.pem")));
  EXPECT_FALSE(RawClient(server_->addresses().front()).is_served());
}

TEST_F(SecureListener, NamesAKeyThatCannotBeDecrypted) {
  const auto started = Server::start(
      *log_,
      {.properties = {{"listeners", "SSL://127.0.0.1:0"}, {"ssl.keystore.location", server_pem_}}});
  ASSERT_FALSE(started.ok());
  EXPECT_THAT(started.error().message(), HasSubstr("ssl.key.password"));
}

TEST_F(SecureListener, AcceptsBareTokensAfterHandshakeVersion0) {
  const RawClient client(serve_as("SASL_PLAINTEXT"));
  EXPECT_EQ(client.call(protocol::SaslHandshakeRequest{"PLAIN"}, 0).error_code, 0);
  client.send(size_prefix(plain_token_.size()) + plain_token_);
  EXPECT_EQ(client.receive(), "");
  EXPECT_TRUE(client.is_served());
}

TEST_F(SecureListener, ServesNothingBeforeAuthentication) {
  const std::string address = serve_as("SASL_PLAINTEXT", {{"sasl.enabled.mechanisms", "PLAIN"}});
  EXPECT_FALSE(RawClient(address).is_served());

  const RawClient large(address);
  large.send(size_prefix(16'385));
  EXPECT_EQ(large.receive(), std::nullopt);

  const RawClient early(address);
  EXPECT_EQ(early.call(protocol::SaslAuthenticateRequest{{plain_token_}}, 0).error_code, 34);
  EXPECT_FALSE(early.is_served());

  const RawClient disabled(address);
  const auto refusal = disabled.call(protocol::SaslHandshakeRequest{"SCRAM-SHA-256"}, 1);
  EXPECT_EQ(refusal.error_code, 33);
  EXPECT_THAT(refusal.mechanisms, ::testing::ElementsAre("PLAIN"));

  // A failure ends the connection, even if the right password is already on its way.
  const RawClient wrong(address);
  EXPECT_EQ(wrong.call(protocol::SaslHandshakeRequest{"PLAIN"}, 1).error_code, 0);
  wrong.send(request_bytes(protocol::SaslAuthenticateRequest{{plain_token_ + "x"}}, 0) +
             request_bytes(protocol::SaslAuthenticateRequest{{plain_token_}}, 0));
  EXPECT_EQ(wrong.receive<protocol::SaslAuthenticateResponse>(0).error_code, 58);
  EXPECT_EQ(wrong.receive(), std::nullopt);
}

TEST_F(SecureListener, ClosesAClientThatDoesNotAuthenticate) {
  for (const char* security : {"SSL", "SASL_PLAINTEXT"}) {
    const RawClient client(serve_as(security, {{"weir.authentication.timeout.ms", "20"}}));
    EXPECT_EQ(client.receive(), std::nullopt);
  }
  EXPECT_THAT(warnings(), HasSubstr("weir.authentication.timeout.ms"));
}

}  // namespace weir::log::secure_listener_test
