#include <weir/runtime/http_endpoint.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <arpa/inet.h>
#include <array>
#include <future>
#include <sys/socket.h>
#include <unistd.h>

namespace weir::http_routes_test {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class Client {
 public:
  Client(const HttpEndpoint& endpoint, const std::string& bytes) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(HttpEndpointOptions::parse(endpoint.address())->port);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(socket_, reinterpret_cast<const sockaddr*>(&to), sizeof(to)), 0);
    send(bytes);
  }
  ~Client() { ::close(socket_); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  void send(const std::string& bytes) const {
    ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  }
  // Up to `mark`, or to the end of the connection.
  std::string read(std::string_view mark = {}) const {
    std::string bytes;
    for (char c = 0; (mark.empty() || !bytes.ends_with(mark)) && ::read(socket_, &c, 1) == 1;) {
      bytes += c;
    }
    return bytes;
  }

 private:
  const int socket_ = ::socket(AF_INET, SOCK_STREAM, 0);
};

std::string request(const std::string& line, const std::string& headers = "",
                    const std::string& body = "") {
  return line + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + headers + "\r\n" + body;
}

std::unique_ptr<HttpEndpoint> open_echo(HttpEndpointOptions options = {}) {
  options.body_bytes_max = 40'000;
  const HttpPage echo = [](const HttpRequest& got) {
    return HttpAnswer{.body = got.parameters.at("name") + "=" + got.body,
                      .headers = {{"X-Seen", got.client_host + " " + got.headers.at("host")}}};
  };
  return HttpEndpoint::open(options, {}, {{"PUT", "/items/{name}", echo}}).value();
}

TEST(HttpRoutes, PassParametersHeadersAndBodies) {
  const auto endpoint = open_echo();
  const std::string body(40'000, 'x');
  const std::string answer =
      Client(*endpoint, request("PUT /items/a%2Fb?c", "Content-Length: 40000\r\n", body)).read();
  EXPECT_THAT(answer, HasSubstr("X-Seen: 127.0.0.1 localhost\r\n"));
  EXPECT_TRUE(answer.ends_with("\r\n\r\na/b=" + body));

  const Client chunked(*endpoint, request("PUT /items/a",
                                          "Transfer-Encoding: chunked\r\n"
                                          "Expect: 100-continue\r\n"));
  EXPECT_EQ(chunked.read("\r\n\r\n"), "HTTP/1.1 100 Continue\r\n\r\n");
  chunked.send("2\r\nte\r\n1\r\na\r\n0\r\n\r\n");
  EXPECT_THAT(chunked.read(), EndsWith("a=tea"));

  const std::string first =
      "PUT /items/a HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n1";
  EXPECT_THAT(Client(*endpoint, first + request("PUT /items/b")).read(),
              ::testing::AllOf(HasSubstr("a=1HTTP/1.1 200"), EndsWith("b=")));
}

TEST(HttpRoutes, RefuseWhatDoesNotFit) {
  const auto endpoint = open_echo();
  const std::string chunked = "Transfer-Encoding: chunked\r\n";
  const std::pair<std::string, std::string> cases[] = {
      {request("PUT /items/a/b"), "404"},
      {request("PUT /items/"), "404"},
      {request("GET /items/a"), "405"},
      {request("PUT /items/a", "Content-Length: 40001\r\n"), "413"},
      {request("PUT /items/a", chunked, "9c41\r\n"), "413"},
      {request("PUT /items/a", chunked, "1;" + std::string(20'000, 'x')), "400"},
      {request("PUT /items/a", "Origin: http://localhost\r\n"), "403"},
      {request("PUT /items/a", "Sec-Fetch-Site: cross-site\r\n"), "403"}};
  for (const auto& [bytes, status] : cases) {
    EXPECT_THAT(Client(*endpoint, bytes).read(), StartsWith("HTTP/1.1 " + status))
        << bytes.substr(0, 200);
  }
}

TEST(HttpRoutes, OnlyTheEndpointsOwnPagesCanBeAllowedToWrite) {
  const auto endpoint = open_echo({.allows_same_origin_writes = true});
  for (const auto& [origin, status] :
       {std::pair<std::string, std::string>{"http://localhost", "200"},
        {"http://localhost:81", "403"},
        {"null", "403"}}) {
    EXPECT_THAT(Client(*endpoint, request("PUT /items/a", "Origin: " + origin + "\r\n")).read(),
                StartsWith("HTTP/1.1 " + status));
  }
}

TEST(HttpRoutes, ABlockedHandlerKeepsItsConnectionAndDelaysNobody) {
  std::promise<void> entered;
  std::promise<void> release;
  const HttpPage quick = [](const HttpRequest&) { return HttpAnswer{.body = "quick"}; };
  const HttpPage slow = [&entered, released = release.get_future().share()](const HttpRequest&) {
    entered.set_value();
    released.wait();
    return HttpAnswer{.body = "slow"};
  };
  const auto endpoint = HttpEndpoint::open({.connections_max = 2}, {{"/page", quick}},
                                           {{"GET", "/slow", slow}, {"GET", "/route", quick}})
                            .value();
  const Client waiting(*endpoint, request("GET /slow"));
  entered.get_future().wait();
  const Client silent(*endpoint, "");
  EXPECT_THAT(Client(*endpoint, request("GET /page")).read(), EndsWith("quick"));
  EXPECT_THAT(Client(*endpoint, request("GET /route")).read(), EndsWith("quick"));
  release.set_value();
  EXPECT_THAT(waiting.read(), EndsWith("slow"));
}

}  // namespace
}  // namespace weir::http_routes_test
