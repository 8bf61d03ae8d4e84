#include <weir/operators/parse_time.h>
#include <weir/operators/stream_builder.h>
#include <weir/operators/testing/topology_test_driver.h>
#include <weir/state/aggregate_serde.h>
#include <weir/state/epoch.h>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace weir::text_logs_test {

using ::testing::HasSubstr;
using testing::TopologyTestDriver;
using Text = std::string;

constexpr Topic<Text, Text> kLines{"lines"};
constexpr Topic<Text, Text> kPaths{"paths"};

struct Hit {
  Text path;
  Epoch<std::milli> at;
};

// "1500 /cart". It throws if the line does not start with a number.
std::optional<Hit> parse_hit(std::string_view line) {
  const std::chrono::milliseconds time(std::stoll(Text(line)));
  const std::size_t path = line.find('/');
  if (path == std::string_view::npos) {
    return std::nullopt;
  }
  return Hit{Text(line.substr(path)), std::chrono::sys_time<std::chrono::milliseconds>(time)};
}

using Parser = std::function<std::optional<Hit>(std::string_view)>;

Topology paths_of(const Parser& parse) {
  StreamBuilder builder;
  builder.from(kLines, parse, &Hit::at).map_values(&Hit::path).to(kPaths);
  return std::move(builder).build();
}

TEST(ParsedSource, ParsesALineOnceForItsValueAndItsTime) {
  int calls = 0;
  TopologyTestDriver driver(paths_of([&calls](std::string_view line) {
    ++calls;
    return parse_hit(line);
  }));
  ASSERT_TRUE(driver.pipe(kLines, "web", "1500 /cart", 7).ok());
  ASSERT_TRUE(driver.pipe(kLines, "web", std::nullopt, 8).ok());
  EXPECT_EQ(driver.read_all(kPaths),
            (std::vector<testing::TestRecord<Text, Text>>{{"web", "/cart", 1500, {}}}));
  EXPECT_EQ(calls, 1);
  EXPECT_EQ(driver.dropped(), 1U);
}

TEST(ParsedSource, StopsAtARejectedLineAndQuotesItsStart) {
  TopologyTestDriver driver(paths_of(parse_hit));
  const Status piped = driver.pipe(kLines, "web", "1 " + Text(1000, 'x'), 7);
  ASSERT_FALSE(piped.ok());
  EXPECT_THAT(piped.error().message(),
              HasSubstr("the parser rejected the line \"1 " + Text(98, 'x') + "\"..."));
}

TEST(ParsedSource, SkipsRejectedLinesAsDeserializationErrors) {
  TopologyTestDriver::Options options;
  options.errors.deserialization = ErrorResponse::kContinue;
  options.errors.dead_letter_topic = "dead";
  TopologyTestDriver driver(paths_of(parse_hit), options);
  for (const char* line : {"1 no path", "throws", "2 /home"}) {
    ASSERT_TRUE(driver.pipe(kLines, std::nullopt, line, 7).ok());
  }
  EXPECT_EQ(driver.read_all(kPaths).size(), 1U);
  const auto letters = driver.read_all(Topic<Text, Text>{"dead"});
  ASSERT_EQ(letters.size(), 2U);
  EXPECT_EQ(letters[0].value, "1 no path");
  EXPECT_EQ(letters[1].value, "throws");
}

TEST(ParsedSource, StoresTheParsedValueAndNotTheLine) {
  constexpr KvStore<Text, Hit> kLatest{"latest"};
  StreamBuilder builder;
  builder.from(kLines, Parser(parse_hit), &Hit::at).to_table(kLatest);
  TopologyTestDriver driver(std::move(builder).build());
  ASSERT_TRUE(driver.pipe(kLines, "web", "1500 /cart", 7).ok());
  EXPECT_EQ(driver.get(kLatest, "web").value_or(Hit()).path, "/cart");
}

// The expected times are those of GNU date.
std::int64_t millis(std::string_view text, std::string_view pattern, std::string_view zone = {}) {
  const auto time = parse_time(text, pattern, zone);
  return time.ok() ? time->time_since_epoch().count() : -1;
}

TEST(ParseTime, PrefersTheOffsetOfTheText) {
  constexpr std::string_view kApache = "%d/%b/%Y:%H:%M:%S %z";
  EXPECT_EQ(millis("10/Oct/2000:13:55:36 -0700", kApache), 971'211'336'000);
  EXPECT_EQ(millis("10/Oct/2000:13:55:36.2509 -07:00", kApache, "Asia/Tokyo"), 971'211'336'250);
  EXPECT_EQ(millis("2000-10-10 20:55:36,5 GMT", "%F %T,%f %Z", "Asia/Tokyo"), 971'211'336'500);
  EXPECT_FALSE(parse_time("2000-10-10 21:55 GMT+0100", "%F %R %Z", "UTC").ok());
  EXPECT_EQ(millis("2000-10-10 21:55 GMT+0100", "%F %R GMT%z"), 971'211'300'000);
  EXPECT_EQ(parse_time<std::chrono::nanoseconds>("1970-01-01 00:00:01.000000002", "%F %T", "UTC")
                ->time_since_epoch()
                .count(),
            1'000'000'002);
}

TEST(ParseTime, FollowsTheChangesOfTheClocks) {
  EXPECT_EQ(millis("2026-03-02 09:10", "%F %R", "Europe/Berlin"), 1'772'439'000'000);
  EXPECT_EQ(millis("2026-03-02 03:10", "%F %R", "America/New_York"), 1'772'439'000'000);
  EXPECT_EQ(millis("2026-03-29 02:30", "%F %R", "Europe/Berlin"), 1'774'746'000'000);  // 01:00Z
  EXPECT_EQ(millis("2026-10-25 02:30", "%F %R", "Europe/Berlin"), 1'792'888'200'000);  // 00:30Z
}

TEST(ParseTime, AppliesEveryField) {
  EXPECT_EQ(millis("2026-11-01 01:30:00 EST", "%F %T %Z", "America/New_York"), 1'793'514'600'000);
  EXPECT_EQ(millis("2026-11-01 01:30:00 EDT", "%F %T %Z"), 1'793'511'000'000);
  EXPECT_EQ(millis("2026-W11-7 04:00 PM", "%G-W%V-%u %H:%M %p", "-05:00"), 1'773'608'400'000);
  EXPECT_THAT(parse_time("2026-07-01 12:05", "%F %H:%m", "UTC").error().message(),
              HasSubstr("%m twice"));
  EXPECT_THAT(parse_time("2026-07-01 12:05 IST", "%F %R %Z", "UTC").error().message(),
              HasSubstr("ambiguous zone"));
}

TEST(ParseTime, GuessesNothing) {
  for (const char* text : {"2026-02-30", "2026-03-02 ", "26-03-02", ""}) {
    EXPECT_EQ(parse_time(text, "%F", "UTC").error().code(), Errc::kInvalidArgument) << text;
  }
  EXPECT_THAT(parse_time("2026-03-02", "%F").error().message(), HasSubstr("has no offset"));
  EXPECT_THAT(parse_time("2026-03-02", "%F", "Europe/Atlantis").error().message(),
              HasSubstr("unknown zone \"Europe/Atlantis\""));
  EXPECT_THAT(parse_time("Mar  2 08:10:00", "%b %e %T", "UTC").error().message(),
              HasSubstr("has no year"));
  EXPECT_FALSE(parse_time<std::chrono::nanoseconds>("2263-01-01", "%F", "UTC").ok());
}

}  // namespace weir::text_logs_test
