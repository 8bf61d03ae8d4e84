#include <weir/runtime/http_settings.h>

#include <gtest/gtest.h>

namespace weir::http_settings_test {
namespace {

TEST(HttpSettings, AreOffWithoutAnAddress) {
  EXPECT_FALSE(parse_http_settings({})->has_value());
  EXPECT_FALSE(
      parse_http_settings({{kHttpListen, ""}, {"weir.http.timeout.ms", "5"}})->has_value());
}

TEST(HttpSettings, AreReadByName) {
  const auto options = parse_http_settings({{"weir.http.listen", "0.0.0.0:8080"},
                                            {"weir.http.connections.max", "3"},
                                            {"weir.http.request.bytes.max", "2048"},
                                            {"weir.http.timeout.ms", "250"}})
                           .value();
  ASSERT_TRUE(options.has_value());
  EXPECT_EQ(options->host, "0.0.0.0");
  EXPECT_EQ(options->port, 8080);
  EXPECT_EQ(options->connections_max, 3U);
  EXPECT_EQ(options->request_bytes_max, 2'048U);
  EXPECT_EQ(options->timeout, std::chrono::milliseconds(250));
}

TEST(HttpSettings, NameEveryMistakeAtOnce) {
  const auto options = parse_http_settings(
      {{"weir.http.listen", "here"}, {"weir.http.timeout.ms", "0"}, {"weir.http.timeout", "1"}});
  ASSERT_FALSE(options.ok());
  for (const char* part : {"[HOST:]PORT", "weir.http.timeout.ms", "weir.http.timeout\""}) {
    EXPECT_NE(options.error().message().find(part), std::string::npos) << part << "\n"
                                                                       << options.error().message();
  }
}

TEST(HttpSettings, AreDescribedWithTheDefaultsOfTheOptions) {
  const HttpEndpointOptions defaults;
  for (const SettingDescription& setting : describe_http_settings()) {
    EXPECT_TRUE(setting.name.starts_with(kHttpSettings));
    if (setting.name == "weir.http.connections.max") {
      EXPECT_EQ(setting.default_value, std::to_string(defaults.connections_max));
    }
    if (setting.name == "weir.http.request.bytes.max") {
      EXPECT_EQ(setting.default_value, std::to_string(defaults.request_bytes_max));
    }
    if (setting.name == "weir.http.timeout.ms") {
      EXPECT_EQ(std::chrono::milliseconds(std::stoll(setting.default_value)), defaults.timeout);
    }
  }
}

}  // namespace
}  // namespace weir::http_settings_test
