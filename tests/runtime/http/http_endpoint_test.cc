#include <weir/runtime/http_endpoint.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <vector>

namespace weir::http_endpoint_test {
namespace {

namespace asio = boost::asio;

constexpr auto kAnswerTime = std::chrono::seconds(60);

// A client that writes what it likes.
class Client {
 public:
  explicit Client(const HttpEndpoint& endpoint) : socket_(io_) {
    const auto to = HttpEndpointOptions::parse(endpoint.address()).value();
    socket_.connect({asio::ip::make_address(to.host), to.port});
    socket_.set_option(asio::ip::tcp::no_delay(true));
  }
  // False: the endpoint has closed.
  bool send(const std::string& bytes) {
    boost::system::error_code failed;
    asio::write(socket_, asio::buffer(bytes), failed);
    return !failed;
  }
  // Everything up to the end of the connection.
  std::string read_all() {
    std::string bytes;
    boost::system::error_code end;
    asio::read(socket_, asio::dynamic_buffer(bytes), end);
    end_ = end;
    return bytes;
  }
  // Whether the last read ended as it should, and not with a reset.
  bool was_closed() const { return end_ == asio::error::eof; }

 private:
  asio::io_context io_;
  asio::ip::tcp::socket socket_;
  boost::system::error_code end_;
};

std::string get(const std::string& path, const std::string& more = "") {
  return "GET " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + more + "\r\n";
}

struct Server {
  explicit Server(HttpEndpointOptions options = {}) {
    HttpPages pages{
        {"/hello",
         [](const HttpRequest& request) {
           const auto name = request.query.find("name");
           return HttpAnswer{.body = "hello " + (name == request.query.end() ? std::string("you")
                                                                             : name->second)};
         }},
        {"/large",
         [](const HttpRequest&) { return HttpAnswer{.body = std::string(32U << 20U, 'x')}; }},
        {"/odd", [](const HttpRequest&) { return HttpAnswer{.status = 1'000, .body = "odd"}; }},
        {"/broken",
         [](const HttpRequest&) -> HttpAnswer { throw std::runtime_error("no figures"); }}};
    endpoint = std::move(HttpEndpoint::open(options, std::move(pages))).value();
  }
  std::string exchange(const std::string& request) const {
    Client client(*endpoint);
    EXPECT_TRUE(client.send(request));
    return client.read_all();
  }
  void expect_alive() const {
    const auto answer = http_get(endpoint->address(), "/hello", kAnswerTime);
    ASSERT_TRUE(answer.ok()) << answer.error().to_string();
    EXPECT_EQ(answer->body, "hello you");
  }
  std::unique_ptr<HttpEndpoint> endpoint;
};

TEST(HttpEndpoint, AnswersWithAPage) {
  const Server server;
  const std::string answer = server.exchange(get("/hello?name=a%20b"));
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 200 OK\r\n")) << answer;
  EXPECT_NE(answer.find("Content-Length: 9\r\n"), std::string::npos) << answer;
  EXPECT_NE(answer.find("\r\nDate: "), std::string::npos) << answer;
  EXPECT_TRUE(answer.ends_with("\r\n\r\nhello a b")) << answer;

  const std::string head =
      server.exchange("HEAD /hello HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  EXPECT_NE(head.find("Content-Length: 9\r\n"), std::string::npos) << head;
  EXPECT_TRUE(head.ends_with("\r\n\r\n")) << head;
}

TEST(HttpEndpoint, AnswersMistakesWithWhatTheyAre) {
  const Server server;
  const struct {
    std::string request;
    std::string status;
    std::string part;
  } cases[] = {
      {get("/nothing"), "404", "/broken /hello /large /odd"},
      {get("/%zz"), "400", "no path"},
      {get("/broken"), "500", "could not be generated"},
      {"POST /hello HTTP/1.1\r\nHost: localhost\r\nContent-Length: 3\r\n\r\nabc", "405",
       "Allow: GET, HEAD"},
      {"BREW /hello HTTP/1.1\r\nHost: localhost\r\n\r\n", "405", "only GET"},
      {get("/hello", "Content-Length: 3\r\n") + "abc", "413", "no body"},
      {get("/hello", "Transfer-Encoding: chunked\r\n") + "0\r\n\r\n", "413", "no body"},
      {"GET /hello HTTP/1.1\r\nConnection: close\r\n\r\n", "400", "Host"},
      {"GET /hello HTTP/1.1\r\nHost: rebound.example.org\r\nConnection: close\r\n\r\n", "403",
       "localhost"},
      {"hello\r\n\r\n", "400", "invalid HTTP request"},
      {std::string("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03", 10), "400", "invalid HTTP request"},
  };
  for (const auto& one : cases) {
    const std::string answer = server.exchange(one.request);
    EXPECT_TRUE(answer.starts_with("HTTP/1.1 " + one.status)) << one.request << "\n" << answer;
    EXPECT_NE(answer.find(one.part), std::string::npos) << one.request << "\n" << answer;
  }
  server.expect_alive();
}

// The answer arrives although the client never stops to send: no reset takes it away.
TEST(HttpEndpoint, RefusesAMebibyteOfHeaders) {
  const Server server;
  std::string request = "GET /hello HTTP/1.1\r\nHost: localhost\r\n";
  while (request.size() < 1U << 20U) {
    request += "X-Filler: " + std::string(1'000, 'x') + "\r\n";
  }
  Client client(*server.endpoint);
  EXPECT_TRUE(client.send(request + "\r\n"));
  const std::string answer = client.read_all();
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 431 ")) << answer;
  server.expect_alive();
}

// Fields of 512 bytes, sent so that reads of 512 end behind the first byte of the next one: what
// was taken of a request counts too, not only what is left to be read.
TEST(HttpEndpoint, FieldsThatFillEachReadDoNotGetPastTheBound) {
  const Server server;
  std::string request = "GET /hello HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nX: ";
  request += std::string(511 - 2 - request.size(), 'x') + "\r\n";
  while (request.size() < 1U << 20U) {
    request += "X: " + std::string(507, 'x') + "\r\n";
  }
  request += "\r\n";
  Client client(*server.endpoint);
  for (std::size_t at = 0; at < request.size(); at += 512) {
    ASSERT_TRUE(client.send(request.substr(at, 512)));
  }
  const std::string answer = client.read_all();
  EXPECT_TRUE(answer.starts_with("HTTP/1.1 431 ")) << answer;
  server.expect_alive();
}

TEST(HttpEndpoint, AnswersAThousandRequestsOneAfterAnother) {
  const Server server;
  std::string requests;
  for (int i = 0; i < 999; ++i) {
    requests += "GET /hello?name=" + std::to_string(i) + " HTTP/1.1\r\nHost: localhost\r\n\r\n";
  }
  const std::string answers = server.exchange(requests + get("/hello?name=999"));
  std::size_t at = 0;
  for (int i = 0; i < 1'000; ++i) {
    at = answers.find("\r\n\r\nhello " + std::to_string(i), at);
    ASSERT_NE(at, std::string::npos) << i;
  }
  for (int i = 0; i < 1'000; ++i) {  // a connection each
    const auto answer = http_get(server.endpoint->address(), "/hello", kAnswerTime);
    ASSERT_TRUE(answer.ok()) << i << ": " << answer.error().to_string();
  }
}

// A client of 1.0 waits for the end of the connection unless it is told that there is none.
TEST(HttpEndpoint, AnOldClientLearnsThatItsConnectionStays) {
  const Server server;
  const std::string answers = server.exchange(
      "GET /hello?name=1 HTTP/1.0\r\nConnection: keep-alive\r\n\r\n"
      "GET /hello?name=2 HTTP/1.0\r\n\r\n");
  const std::size_t second = answers.find("hello 1");
  ASSERT_NE(second, std::string::npos) << answers;
  EXPECT_NE(answers.substr(0, second).find("\r\nConnection: keep-alive\r\n"), std::string::npos)
      << answers;
  EXPECT_TRUE(answers.ends_with("\r\n\r\nhello 2")) << answers;
}

// No answer can be made of it: that costs its connection, not the program.
TEST(HttpEndpoint, AStatusThatDoesNotExistEndsOneConnectionOnly) {
  const Server server;
  EXPECT_EQ(server.exchange(get("/odd")), "");
  server.expect_alive();
}

// Half a request, then nothing: others are answered meanwhile, and the connection ends.
TEST(HttpEndpoint, AHalfOpenConnectionHoldsUpNobodyAndEnds) {
  const Server server({.timeout = std::chrono::milliseconds(200)});
  Client half(*server.endpoint);
  EXPECT_TRUE(half.send("GET /hello HTTP/1.1\r\nHost: loc"));
  server.expect_alive();
  EXPECT_EQ(half.read_all(), "");
  EXPECT_TRUE(half.was_closed());
}

// Each byte comes in time, the request does not.
TEST(HttpEndpoint, ARequestThatTricklesIsCut) {
  const Server server({.request_bytes_max = 1U << 30U, .timeout = std::chrono::milliseconds(100)});
  Client slow(*server.endpoint);
  EXPECT_TRUE(slow.send("GET /hello HTTP/1.1\r\nX: "));
  int bytes = 0;
  while (bytes < 100'000'000 && slow.send("x")) {
    ++bytes;
  }
  EXPECT_LT(bytes, 100'000'000);
  server.expect_alive();
}

// Who takes no answer is cut too, and its memory goes.
TEST(HttpEndpoint, AClientThatDoesNotReadIsCut) {
  // Longer than a busy machine takes to make the page: others wait meanwhile.
  const Server server({.timeout = std::chrono::seconds(2)});
  Client deaf(*server.endpoint);
  EXPECT_TRUE(deaf.send(get("/large")));
  server.expect_alive();
  Client other(*server.endpoint);  // ends by its own time-out, which began later
  EXPECT_EQ(other.read_all(), "");
  EXPECT_LT(deaf.read_all().size(), 32U << 20U);
}

// 32 MiB an answer: the third one that nobody takes costs the first its connection at once.
TEST(HttpEndpoint, AnswersThatNobodyTakesHaveABound) {
  const Server server({.timeout = std::chrono::hours(1)});
  std::vector<std::unique_ptr<Client>> deaf;
  for (int i = 0; i < 4; ++i) {
    deaf.push_back(std::make_unique<Client>(*server.endpoint));
    EXPECT_TRUE(deaf.back()->send(get("/large")));
    server.expect_alive();
  }
  EXPECT_LT(deaf.front()->read_all().size(), 32U << 20U);
  EXPECT_GT(deaf.back()->read_all().size(), 32U << 20U);
}

TEST(HttpEndpoint, SilentClientsKeepOutNobody) {
  const Server server({.connections_max = 3});
  std::vector<std::unique_ptr<Client>> silent;
  for (int i = 0; i < 20; ++i) {
    silent.push_back(std::make_unique<Client>(*server.endpoint));
  }
  server.expect_alive();
  EXPECT_EQ(silent.front()->read_all(), "");  // made room
}

TEST(HttpEndpoint, NamesAnAddressThatIsInUse) {
  const Server server;
  HttpEndpointOptions options = HttpEndpointOptions::parse(server.endpoint->address()).value();
  const auto second = HttpEndpoint::open(options, {});
  ASSERT_FALSE(second.ok());
  EXPECT_NE(second.error().message().find(server.endpoint->address()), std::string::npos);
  EXPECT_NE(second.error().message().find("another port"), std::string::npos);
  options.host = "nowhere";
  EXPECT_EQ(HttpEndpoint::open(options, {}).error().code(), Errc::kInvalidArgument);
}

TEST(HttpEndpoint, EndsWithRequestsUnderWay) {
  auto server = std::make_unique<Server>();
  Client half(*server->endpoint);
  EXPECT_TRUE(half.send("GET /"));
  Client deaf(*server->endpoint);
  EXPECT_TRUE(deaf.send(get("/large")));
  server->expect_alive();
  const std::string address = server->endpoint->address();
  server.reset();
  const auto answer = http_get(address, "/hello", kAnswerTime);
  EXPECT_EQ(answer.error().code(), Errc::kTimedOut);
  EXPECT_NE(answer.error().message().find("is its program running"), std::string::npos);
}

}  // namespace
}  // namespace weir::http_endpoint_test
