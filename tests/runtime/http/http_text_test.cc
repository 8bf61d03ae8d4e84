#include "runtime/http/http_text.h"

#include <gtest/gtest.h>

namespace weir::internal::http_text_test {
namespace {

TEST(HttpText, ReadsPathAndQuery) {
  const auto request = parse_target("/a%20b/c?session=x%26y+z&limit=&session=last%3d");
  ASSERT_TRUE(request.has_value());
  EXPECT_EQ(request->path, "/a b/c");
  EXPECT_EQ(request->query,
            (std::map<std::string, std::string>{{"session", "last="}, {"limit", ""}}));
  EXPECT_EQ(parse_target("http://h:1/metrics?")->path, "/metrics");
  EXPECT_EQ(parse_target("http://h")->path, "/");
}

TEST(HttpText, RefusesWhatIsNoPath) {
  for (const std::string_view target :
       {"", "metrics", "*", "/%", "/%2", "/%zz", "/%00", "/a?b=%g1", "/%-1", "/% 1"}) {
    EXPECT_FALSE(parse_target(target).has_value()) << target;
  }
}

TEST(HttpText, EncodedTextIsReadBack) {
  const std::string session = "a b&c=d/é?%+#";
  EXPECT_EQ(parse_target("/s?session=" + url_encoded(session))->query["session"], session);
  const std::string number("\0\0\x80\x07", 4);  // a key is any bytes
  EXPECT_EQ(parse_target("/s?session=" + url_encoded(number))->query["session"], number);
}

TEST(HttpText, KnowsTheNamesOfThisMachineToItself) {
  for (const std::string_view host :
       {"localhost", "localhost:80", "127.0.0.1:8080", "127.9.9.9", "[::1]", "[::1]:8080"}) {
    EXPECT_TRUE(is_loopback_host(host)) << host;
  }
  for (const std::string_view host :
       {"", "example.org", "127.0.0.1.example.org", "localhost.example.org:80", "10.0.0.1",
        "[::2]:80", "[::1", "1270.0.0.1"}) {
    EXPECT_FALSE(is_loopback_host(host)) << host;
  }
}

TEST(HttpEndpointOptions, ReadsAddresses) {
  const auto text = [](std::string_view listen) {
    const auto options = HttpEndpointOptions::parse(listen);
    return options.ok() ? options->host + " " + std::to_string(options->port) : "refused";
  };
  EXPECT_EQ(text("8080"), "127.0.0.1 8080");
  EXPECT_EQ(text("0.0.0.0:80"), "0.0.0.0 80");
  EXPECT_EQ(text("[::1]:0"), "::1 0");
  EXPECT_EQ(text("localhost:9"), "127.0.0.1 9");
  for (const std::string_view listen :
       {"", ":", ":80", "h:", "65536", "-1", "80x", "::1:80", "[]:1"}) {
    EXPECT_EQ(text(listen), "refused") << listen;
  }
}

}  // namespace
}  // namespace weir::internal::http_text_test
