#include "log/server/socket/server_config.h"
#include "tests/server/net/served_log.h"
#include "tests/support/captured_log.h"

#include <gmock/gmock.h>

#include <sys/stat.h>

namespace weir::log::listener_test {

using net_testing::RawClient;
using ::testing::HasSubstr;
using ::testing::Not;

std::string problem_of(const ServerOptions& options) {
  const Status status = options.validate();
  return status.ok() ? "" : status.error().message();
}

// These only validate; no such address is bound.
TEST(ServerOptions, RequireAuthenticationOutsideLoopback) {
  const auto with_tls = [](const char* client_auth) {
    return ServerOptions{.properties = {{"listeners", "SSL://:0"},
                                        {"ssl.keystore.location", "k"},
                                        {"ssl.truststore.location", "t"},
                                        {"ssl.client.auth", client_auth}}};
  };
  for (const ServerOptions& refused :
       {ServerOptions{.listen = "0.0.0.0:0"}, ServerOptions{.listen = "[::]:0"},
        ServerOptions{.properties = {{"listeners", "SASL_SSL://:0"},
                                     {"listener.security.protocol.map", "SASL_SSL:PLAINTEXT"}}},
        with_tls("none"), with_tls("requested")}) {
    EXPECT_THAT(problem_of(refused), HasSubstr("--allow-unauthenticated"));
  }
  for (const ServerOptions& allowed :
       {ServerOptions{.listen = "0"}, ServerOptions{.listen = "[::1]:0"}, with_tls("required"),
        ServerOptions{.listen = "0.0.0.0:0", .allow_unauthenticated = true},
        ServerOptions{
            .properties = {{"listeners", "SASL_PLAINTEXT://:0"}, {"weir.sasl.users.file", "u"}}}}) {
    EXPECT_EQ(problem_of(allowed), "");
  }
}

TEST(ServerOptions, NameTheSettingThatIsWrong) {
  const std::vector<std::array<std::string, 3>> cases{
      {"max.conections", "1", "did you mean \"max.connections\""},
      {"weir.http.lisen", "1", "weir.http.listen"},
      {"listeners", "127.0.0.1:0", "NAME://HOST:PORT"},
      {"listeners", "PLAINTEXT://127.0.0.1:65536", "NAME://HOST:PORT"},
      {"listeners", "SSL://127.0.0.1:0,ssl://127.0.0.1:0", "SSL occurs twice"},
      {"listeners", "OTHER://127.0.0.1:0", "listener.security.protocol.map"},
      {"listeners", "SSL://127.0.0.1:0", "ssl.keystore.location"},
      {"listeners", "SASL_PLAINTEXT://127.0.0.1:0", "weir.sasl.users.file"},
      {"advertised.listeners", "SSL://127.0.0.1:1", "advertised.listeners"},
      {"sasl.enabled.mechanisms", "GSSAPI", "SCRAM-SHA-512"},
      {"super.users", "admin", "User:admin"},
      {"weir.server.buffer.bytes", "4096", "socket.request.max.bytes"}};
  for (const auto& [name, value, expected] : cases) {
    EXPECT_THAT(problem_of({.properties = {{name, value}}}), HasSubstr(expected));
  }
}

TEST(ServerOptions, ReachTheBrokerWithoutSecrets) {
  const BrokerOptions options =
      ServerConfig::parse({.properties = {{"ssl.key.password", "hunter2"},
                                          {"authorizer.class.name", "StandardAuthorizer"},
                                          {"super.users", "User:a; User:CN=b,O=c"}}})
          .value()
          .broker;
  EXPECT_TRUE(options.authorizes);
  EXPECT_FALSE(options.allows_without_acl);
  EXPECT_THAT(options.super_users, ::testing::ElementsAre("User:a", "User:CN=b,O=c"));
  EXPECT_THAT(::testing::PrintToString(options.described_settings), Not(HasSubstr("hunter2")));
}

class ServerListener : public net_testing::ServedLog {
 protected:
  static std::string advertised_by(const std::string& address) {
    const auto node = RawClient(address).call(protocol::MetadataRequest(), 1).brokers.at(0);
    return fmt::format("{}:{}", node.host, node.port);
  }

  const std::string socket_ = scratch_.path("data/wal/socket");
};

TEST_F(ServerListener, AdvertisesTheAddressOfTheClientsListener) {
  const std::string first = serve({{"listeners", "A://127.0.0.1:0, B://127.0.0.1:0"},
                                   {"listener.security.protocol.map", "A:PLAINTEXT,B:PLAINTEXT"},
                                   {"advertised.listeners", "B://weir.example:19092"}});
  EXPECT_EQ(advertised_by(first), first);
  EXPECT_EQ(advertised_by(server_->addresses().at(1)), "weir.example:19092");
}

TEST_F(ServerListener, NamesAnAddressThatIsInUse) {
  const std::string address = serve();
  const auto second = Server::start(*log_, {.listen = address});
  ASSERT_FALSE(second.ok());
  EXPECT_THAT(second.error().message(), HasSubstr(address));
  EXPECT_TRUE(RawClient(socket_).is_served());
}

TEST_F(ServerListener, ServesMetricsAndHealth) {
  const RawClient client(serve({{"weir.http.listen", "127.0.0.1:0"}}));
  ASSERT_TRUE(client.is_served());
  const auto get = [&](const char* path) {
    return http_get(server_->http_address(), path, std::chrono::minutes(1)).value().body;
  };
  for (const char* path : {"/health", "/live", "/ready"}) {
    EXPECT_EQ(get(path), "ok\n") << path;
  }
  EXPECT_THAT(get("/metrics"), HasSubstr("\nweir_server_connections 1\n"));
}

TEST_F(ServerListener, GivesTheSocketTheWritersOfTheDirectory) {
  const std::vector<std::pair<mode_t, mode_t>> modes{
      {0755, 0600}, {0775, 0620}, {0777, 0622}, {01777, 0620}};
  for (const auto& [of_directory, expected] : modes) {
    ::chmod(scratch_.path("data").c_str(), of_directory);
    const mode_t mask = ::umask(of_directory == 0755 ? 0 : 077);
    serve();
    ::umask(mask);
    struct stat info = {};
    ASSERT_EQ(::stat(socket_.c_str(), &info), 0);
    EXPECT_EQ(info.st_mode, S_IFSOCK | expected);
  }
}

TEST_F(ServerListener, ReplacesAStaleSocketAndRemovesItsOwnSilently) {
  log_.reset();
  ASSERT_EQ(::mknod(socket_.c_str(), S_IFSOCK | 0600, 0), 0);
  ASSERT_EQ(::mknod((socket_ + ".tmp").c_str(), S_IFSOCK | 0600, 0), 0);
  log_ = EmbeddedLog::open(scratch_.path("data")).value();
  const weir::testing::CapturedLog captured;
  server_ = Server::start(*log_).value();
  EXPECT_TRUE(server_->addresses().empty());
  EXPECT_TRUE(RawClient(socket_).is_served());
  server_.reset();
  EXPECT_FALSE(std::filesystem::exists(socket_));
  EXPECT_EQ(captured.text(), "");
}

TEST_F(ServerListener, ServesADirectoryWithALongPath) {
  const std::string path = scratch_.path(std::string(200, 'd'));
  open(path);
  serve();
  std::filesystem::create_directory_symlink(path, scratch_.path("short"));
  EXPECT_TRUE(RawClient(scratch_.path("short/wal/socket")).is_served());
}

TEST_F(ServerListener, OnlyWarnsIfTheSocketCannotBeCreated) {
  std::filesystem::create_directory(socket_);
  const weir::testing::CapturedLog captured;
  EXPECT_TRUE(RawClient(serve()).is_served());
  server_.reset();
  EXPECT_THAT(captured.text(), HasSubstr("cannot attach"));
}

TEST_F(ServerListener, RefusesAReadOnlyLog) {
  const auto reader = EmbeddedLog::open(scratch_.path("data"), {.read_only = true}).value();
  EXPECT_EQ(Server::start(*reader).error().code(), Errc::kReadOnly);
}

}  // namespace weir::log::listener_test
