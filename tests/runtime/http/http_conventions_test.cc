#include "runtime/http/http_text.h"

#include <gtest/gtest.h>

#include <fcntl.h>
#include <string>

namespace weir::http_conventions_test {
namespace {

std::string inheritable_descriptors() {
  std::string found;
  for (int descriptor = 0; descriptor < 1024; ++descriptor) {
    if (::fcntl(descriptor, F_GETFD) == 0) {
      found += std::to_string(descriptor) + " ";
    }
  }
  return found;
}

TEST(HttpConventions, AChildProcessInheritsNoSocket) {
  const std::string before = inheritable_descriptors();
  // While the page runs, the listening, the accepted and the client's socket are open.
  const auto page = [](const HttpRequest&) {
    return HttpAnswer{.body = inheritable_descriptors()};
  };
  const auto endpoint = HttpEndpoint::open({}, {{"/", page}}).value();

  EXPECT_EQ(http_get(endpoint->address(), "/", std::chrono::seconds(60)).value().body, before);
}

TEST(HttpConventions, FormatsTheExampleDateOfRfc9110) {
  EXPECT_EQ(internal::http_date(784'111'777'999), "Sun, 06 Nov 1994 08:49:37 GMT");
}

TEST(HttpConventions, HostNamesAndTheSchemeIgnoreCase) {
  EXPECT_TRUE(internal::is_loopback_host("LOCALHOST:8080"));
  EXPECT_FALSE(internal::is_loopback_host("LOCALHOST.example.org"));
  EXPECT_EQ(HttpEndpointOptions::parse("LocalHost:80").value().host, "127.0.0.1");
  EXPECT_EQ(internal::parse_target("HTTP://LOCALHOST/Page").value().path, "/Page");
}

}  // namespace
}  // namespace weir::http_conventions_test
