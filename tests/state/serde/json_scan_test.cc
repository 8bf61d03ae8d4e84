#include "state/serde/json_scan.h"

#include "tests/support/size_of_run.h"

#include <weir/state/json_serde.h>

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>

namespace weir::json_scan_test {

using Kind = internal::JsonShape::Kind;
using std::chrono::sys_time;

enum class Side { kBuy, kSell };
BOOST_DESCRIBE_ENUM(Side, kBuy, kSell)

template <class T>
struct Holder {
  T value{};
  BOOST_DESCRIBE_CLASS(Holder, (), (value), (), ())
};

template <class T>
std::string text_of(const T& value) {
  std::string text;
  JsonSerde<T>::write(value, text);
  return text;
}

// What `read` makes of a member with this JSON, written again; empty if it fails.
template <class T, class Read>
std::string reading(const std::string& json, Read read) {
  const std::string text = R"({"before":)" + json + R"(,"value":)" + json + R"(,"after":true})";
  const std::vector<char> exact(text.begin(), text.end());  // ASan sees a read past either end
  Holder<T> holder;
  const bool is_read =
      read(ByteView(exact.data(), exact.size()), internal::json_shape_of<Holder<T>>(), &holder);
  return is_read ? text_of(holder) : "";
}

template <class T>
std::string scanned(const std::string& json) {
  return reading<T>(json, internal::scan_shaped_json);
}

template <class T>
std::string parsed(const std::string& json) {
  return reading<T>(
      json, [](auto&&... arguments) { return internal::parse_shaped_json(arguments...).ok(); });
}

// The scanner may give up at a damaged text, but must not read it differently.
template <class T>
void expect_damage_to_be_noticed(const std::string& json) {
  for (std::size_t at = 0; at < json.size(); ++at) {
    for (const char* other : {"", "\"", "\\", "]", ",", "0", "9", "-", ".", "e", "d", "\xc3"}) {
      const std::string damaged = std::string(json).replace(at, 1, other);
      if (const std::string value = scanned<T>(damaged); !value.empty()) {
        ASSERT_EQ(value, parsed<T>(damaged)) << damaged;
      }
    }
  }
}

class JsonScan : public ::testing::Test {
 protected:
  template <class T>
  void expect_scanned(std::initializer_list<const char*> texts) {
    kinds_.insert(internal::json_shape_of<T>().kind);
    for (const std::string json : texts) {
      const std::string expected = parsed<T>(json);
      ASSERT_NE(expected, "") << json;
      // The first readings go by the names, and the later ones by the labels that those have added.
      for (int i = 0; i < 4; ++i) {
        ASSERT_EQ(scanned<T>(json), expected) << json << " in reading " << i;
      }
      expect_damage_to_be_noticed<T>(json);
    }
  }

  std::set<Kind> kinds_;
};

TEST_F(JsonScan, ReadsEveryTypeOfMemberWithoutGivingUp) {
  expect_scanned<bool>({"true", "false"});
  expect_scanned<std::int8_t>({"-128", "127"});
  expect_scanned<std::int64_t>({"0", "9223372036854775807", "-1772409600123456789"});
  expect_scanned<std::uint64_t>({"7", "18446744073709551615"});
  expect_scanned<std::chrono::milliseconds>({"-250"});
  expect_scanned<float>({"21.5", "3.4e38"});
  expect_scanned<double>({"28.41", "-3", "-0", "-0.0", "1e-7", "2.5E+20", "0.30000000000000004",
                          "123456789012345678901"});
  expect_scanned<std::string>({R"("")", R"("Zürich")", R"("a\"b\\c\/\b\f\n\r\t")",
                               R"("\u0000\u00e9é\u20ac\ud83d\ude00!")"});
  expect_scanned<Side>({R"("kSell")"});

  const auto times = {R"("2026-03-02T08:00:00Z")", R"("1969-12-31 23:59:59.9995+01:00")",
                      R"("2026-03-02")"};
  expect_scanned<std::chrono::sys_seconds>(times);
  expect_scanned<std::chrono::sys_seconds>({"1772438400"});
  expect_scanned<sys_time<std::chrono::milliseconds>>(times);
  expect_scanned<sys_time<std::chrono::nanoseconds>>(times);
  expect_scanned<std::chrono::sys_days>(times);
  expect_scanned<std::optional<std::chrono::sys_seconds>>(times);

  expect_scanned<std::optional<int>>({"null", "5"});
  expect_scanned<std::vector<double>>({"[]", "[1.5, 2]"});
  expect_scanned<std::set<std::string>>({R"(["b","a"])"});
  expect_scanned<std::map<std::string, int>>({"{}", R"({"a" : 1,"\n":2,"a":3})"});
  expect_scanned<std::map<int, std::string>>({"[]", R"([[1,"a"], [2,"b"]])"});
  expect_scanned<std::tuple<int, std::string, bool>>({R"([1,"a",true])"});
  expect_scanned<std::array<int, 2>>({"[1, 2]"});
  expect_scanned<Holder<Side>>({R"({"value":"kBuy"})"});
  expect_scanned<nlohmann::json>({"null", R"({"a":[1,2.5e3,"\n"]})"});

  EXPECT_EQ(kinds_.size(), static_cast<std::size_t>(Kind::kConverted) + 1);
}

TEST_F(JsonScan, RoundsATimeDownToItsUnit) {
  using Millis = sys_time<std::chrono::milliseconds>;
  EXPECT_EQ(scanned<Millis>(R"("1969-12-31T23:59:59.9995Z")"), R"({"value":-1})");
  EXPECT_EQ(scanned<Millis>(R"("2026-03-02T09:00:00.0259+01:00")"), R"({"value":1772438400025})");
  EXPECT_EQ(scanned<sys_time<std::chrono::nanoseconds>>(R"("2263-01-01")"), "");
}

TEST_F(JsonScan, RoundsDecimalsLikeStrtod) {
  std::mt19937_64 random(55);
  for (int i = testing::rounds(10'000, 1'000'000); i > 0; --i) {
    std::string json = std::to_string((random() >> (random() % 64)) + 10);
    json.insert(1 + (random() % (json.size() - 1)), ".");
    ASSERT_EQ(scanned<double>(json), text_of(Holder<double>{std::stod(json)})) << json;
  }
}

}  // namespace weir::json_scan_test
