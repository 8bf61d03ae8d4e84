#include "state/serde/json_scan.h"
#include "tests/support/size_of_run.h"

#include <weir/state/aggregate_serde.h>
#include <weir/state/decimal.h>
#include <weir/state/epoch.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/json_serde.h>
#include <weir/state/layout_compatibility.h>
#include <weir/state/serde_text.h>

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

namespace weir::member_types_test {

using ::testing::HasSubstr;
using Cents = Decimal<2>;
using Seconds = Epoch<std::ratio<1>>;

static_assert(std::totally_ordered<Cents> && Cents() == 0 && Cents(5).unscaled() == 500);
static_assert(!std::is_constructible_v<Cents, double> && !std::is_convertible_v<Cents, double>);
static_assert(std::is_convertible_v<Cents, Decimal<4>> &&
              !std::is_constructible_v<Cents, Decimal<4>>);

template <class T>
struct Holder {
  T value{};
  BOOST_DESCRIBE_CLASS(Holder, (), (value), (), ())
};

struct Air {
  Cents co;
  std::int64_t ok = 0;
  std::optional<std::string> odd;
};
WEIR_JSON(Air, co, ok, odd)
WEIR_JSON_NAME(Air, co, "CO(GT)")
WEIR_JSON_NAME(Air, ok, "2xx")
WEIR_JSON_NAME(Air, odd, "a \"long\" name with <, @ and %41 in \u00b0C")

struct Station : Air {
  bool space = false;
};
BOOST_DESCRIBE_STRUCT(Station, (Air), (space))
WEIR_JSON_NAME(Station, space, "name\"space")

struct Stored {
  Cents total;
  std::optional<Decimal<4>> fee;
  Epoch<std::milli> at;
};

template <class T, class Format = Serde<T>>
std::string bytes_of(const T& value) {
  std::string bytes;
  Format::write(value, bytes);
  return bytes;
}

// A member with this JSON, read and written again, or the error. Both readers must agree.
template <class T>
std::string rewritten(const std::string& json) {
  const std::string text = R"({"a":"1.5\" 7","b":[2.5,3],"value":)" + json + "}";
  const internal::JsonShape& shape = internal::json_shape_of<Holder<T>>();
  Holder<T> scanned;
  Holder<T> parsed;
  const Status status = internal::parse_shaped_json(text, shape, &parsed);
  EXPECT_EQ(internal::scan_shaped_json(text, shape, &scanned), status.ok()) << json;
  if (!status.ok()) {
    return status.error().message();
  }
  EXPECT_TRUE(scanned.value == parsed.value) << json;
  const std::string written = bytes_of<Holder<T>, JsonSerde<Holder<T>>>(scanned);
  return written.substr(9, written.size() - 10);
}

TEST(Decimal, ReadsNumbersAndStringsExactly) {
  const std::pair<std::string, std::string> cases[] = {
      {"19.99", "19.99"},
      {"0.1", "0.10"},
      {"-0.05", "-0.05"},
      {"-0", "0.00"},
      {"7", "7.00"},
      {"1.2500000", "1.25"},
      {"1.2e3", "1200.00"},
      {"125E-2", "1.25"},
      {"0e200", "0.00"},
      {"0.0001e+2", "0.01"},
      {"92233720368547758.07", "92233720368547758.07"},
      {"-92233720368547758.08", "-92233720368547758.08"}};
  for (const auto& [given, expected] : cases) {
    EXPECT_EQ(rewritten<Cents>(given), expected);
    EXPECT_EQ(rewritten<Cents>('"' + given + '"'), expected);
    EXPECT_EQ(Cents::parse(given)->to_string(), expected);
  }
  EXPECT_EQ(rewritten<Cents>(R"("+007.")"), "7.00");
  EXPECT_EQ(rewritten<Decimal<0>>("12.0"), "12");
  EXPECT_EQ(rewritten<Decimal<18>>("-9.000000000000000001"), "-9.000000000000000001");
  EXPECT_EQ(rewritten<std::vector<std::optional<Cents>>>("[1,null,0.5]"), "[1.00,null,0.50]");
}

TEST(Decimal, NeverRounds) {
  for (const std::string text : {"1.005", "0.10000000000000000001", "1e-3", "-1e-400"}) {
    EXPECT_THAT(rewritten<Cents>(text),
                HasSubstr("'/value' is " + text + ", but must be a number with at most 2 decimal"));
  }
  for (const char* text : {"92233720368547758.08", "-92233720368547758.09", "1e17", "1e200",
                           "18446744073709551616", R"("1e99999999999")"}) {
    EXPECT_THAT(rewritten<Cents>(text), HasSubstr("-92233720368547758.08 to 92233720368547758.07"));
  }
  EXPECT_THAT(rewritten<Decimal<18>>("10"), HasSubstr("to 9.223372036854775807"));
  for (const char* text : {"null", "true", "[1]", R"("")"}) {
    EXPECT_THAT(rewritten<Cents>(text), HasSubstr("must be a number"));
  }
  for (const char* text :
       {"", ".", "-", "1e", "1e+", "e1", "1..2", "1,5", " 1", "1 ", "nan", "--1"}) {
    EXPECT_FALSE(Cents::parse(text).ok()) << text;
  }
}

TEST(Decimal, KeepsRandomDigits) {
  std::mt19937_64 random(testing::seed_of_run());
  for (int i = 0; i < 500; ++i) {
    const std::uint64_t magnitude = (random() >> (1 + (random() % 63))) | 1U;
    const std::string sign = i % 2 == 0 ? "" : "-";
    std::string text = fmt::format("{:07}", magnitude);
    text.insert(text.size() - 6, ".").insert(0, sign);
    EXPECT_EQ(rewritten<Decimal<6>>(text), text);
    EXPECT_EQ(rewritten<Decimal<6>>(fmt::format("{}{}e-6", sign, magnitude)), text);
  }
}

TEST(Decimal, IsNotConfusedWithANumberThatHasTheSameDouble) {
  const std::string text = R"({"a":1234567890123456.78,"value":1234567890123456.79})";
  EXPECT_EQ(JsonSerde<Holder<Cents>>::read(text)->value.to_string(), "1234567890123456.79");
  Holder<Cents> holder;
  EXPECT_FALSE(
      internal::parse_shaped_json(text, internal::json_shape_of<Holder<Cents>>(), &holder).ok());
}

TEST(Decimal, CalculatesExactlyOrThrows) {
  Cents total = Cents::from_unscaled(10);
  total += Cents::from_unscaled(20);
  EXPECT_EQ(total.to_string(), "0.30");
  EXPECT_EQ(static_cast<double>(total), 0.3);
  EXPECT_EQ((3 * total - 1).to_string(), "-0.10");
  EXPECT_EQ((total * Decimal<3>::from_unscaled(-1'001)).to_string(), "-0.30030");
  EXPECT_TRUE(total < Decimal<3>::from_unscaled(301));

  Cents most = Cents::from_unscaled(INT64_MAX);
  EXPECT_THROW(most += total, std::overflow_error);
  EXPECT_EQ(most.unscaled(), INT64_MAX);
  EXPECT_THROW(-most - total, std::overflow_error);
  EXPECT_THROW(most * 2, std::overflow_error);
  EXPECT_THROW(total * UINT64_MAX, std::overflow_error);
  EXPECT_THROW(-Cents::from_unscaled(INT64_MIN), std::overflow_error);
  EXPECT_THROW(Cents(INT64_MAX).unscaled(), std::overflow_error);
  EXPECT_THROW(Decimal<3>(most).unscaled(), std::overflow_error);
}

// The expected values are those of Python's decimal module.
TEST(Decimal, DividesAndRoundsOnRequest) {
  constexpr const char* kCases[][3] = {
      {"0.25", "1", "0.2 0.3 0.2 0.2 0.3 "},
      {"-0.25", "1", "-0.2 -0.3 -0.2 -0.3 -0.2 "},
      {"0.35", "1", "0.4 0.4 0.3 0.3 0.4 "},
      {"1", "3", "0.3 0.3 0.3 0.3 0.4 "},
      {"2", "-3", "-0.7 -0.7 -0.6 -0.7 -0.6 "},
      {"-0.01", "-7", "0.0 0.0 0.0 0.0 0.1 "},
      {"4.5", "0.015", "300.0 300.0 300.0 300.0 300.0 "},
      {"92233720368547758.07", "1.001",
       "92141578789758000.1 92141578789758000.1 92141578789758000.0 92141578789758000.0 "
       "92141578789758000.1 "},
  };
  for (const auto& [dividend, divisor, expected] : kCases) {
    std::string found;
    for (const Round round :
         {Round::kHalfEven, Round::kHalfUp, Round::kTowardZero, Round::kFloor, Round::kCeiling}) {
      found +=
          Cents::parse(dividend)->divided_by<1>(*Decimal<3>::parse(divisor), round).to_string() +
          " ";
    }
    EXPECT_EQ(found, expected);
  }
  EXPECT_EQ(Cents::from_unscaled(2001).divided_by<3>(2, Round::kHalfEven).to_string(), "10.005");
  EXPECT_EQ(Cents::from_unscaled(2001).divided_by(2U, Round::kHalfEven).to_string(), "10.00");
  EXPECT_EQ(Cents::from_unscaled(-250).rounded<0>(Round::kHalfUp).to_string(), "-3");
  EXPECT_THROW(Cents(1).divided_by(0, Round::kFloor), std::domain_error);
  EXPECT_THROW(Cents::from_unscaled(INT64_MIN).divided_by(-1, Round::kFloor), std::overflow_error);
  EXPECT_THROW(Decimal<0>(INT64_MAX).divided_by<18>(Decimal<18>(9), Round::kFloor),
               std::overflow_error);
}

TEST(Epoch, ReadsIntegersFractionsAndStrings) {
  EXPECT_EQ(rewritten<Seconds>("1772439000"), "1772439000");
  EXPECT_EQ(rewritten<Seconds>("1772439000.250"), "1772439000.25");
  EXPECT_EQ(rewritten<Seconds>("1.772439e9"), "1772439000");
  EXPECT_EQ(rewritten<Seconds>(R"("1772439000.1234567899")"), "1772439000.123456789");
  EXPECT_EQ(rewritten<Seconds>("-0.0000000001"), "-0.000000001");
  EXPECT_EQ(rewritten<Seconds>("0"), "0");
  EXPECT_EQ(rewritten<Epoch<std::milli>>(R"("2026-03-02T08:10:00.0005Z")"), "1772439000000.5");
  EXPECT_EQ(rewritten<Epoch<std::nano>>("1772439000123456789"), "1772439000123456789");
  EXPECT_EQ(
      JsonSerde<Holder<Epoch<std::micro>>>::read(R"({"value":1.5})")->value.time_since_epoch(),
      std::chrono::nanoseconds(1500));
  EXPECT_THAT(rewritten<Seconds>("1772439000000"), HasSubstr("2261, in seconds since 1970"));
  EXPECT_THAT(rewritten<Epoch<std::milli>>(R"("noon")"), HasSubstr("in milliseconds since 1970"));
}

TEST(MemberTypes, HaveLayoutsThatToolsRender) {
  EXPECT_EQ(bytes_of(Cents::from_unscaled(258)), std::string("\0\0\0\0\0\0\1\2", 8));
  EXPECT_EQ(state::value_text(internal::layout_of<Cents>(), bytes_of(Cents(-3))), "-3.00");
  EXPECT_EQ(*state::value_bytes("decimal<2>", "2.58"), bytes_of(std::int64_t{258}));
  EXPECT_FALSE(state::value_bytes("decimal<2>", "2.581").ok());
  EXPECT_FALSE(Serde<Cents>::read("short").ok());

  const Stored row{Cents::from_unscaled(INT64_MAX), 1,
                   std::chrono::sys_seconds(std::chrono::seconds(1'772'439'000))};
  const std::string layout = internal::layout_of<Stored>();
  EXPECT_EQ(
      layout,
      "aggregate<serde<decimal<2>>,optional<serde<decimal<4>>>,serde<timestamp<1,1000000000>>>");
  EXPECT_EQ(state::value_json(layout, bytes_of(row)),
            R"([92233720368547758.07,1.0000,"2026-03-02T08:10:00Z"])");
  EXPECT_EQ(bytes_of(*Serde<Stored>::read(bytes_of(row))), bytes_of(row));

  const std::string json = JsonSerde<Holder<Cents>>::type_layout();
  EXPECT_EQ(state::value_json(json, "{ \"value\":\n92233720368547758.00}"),
            R"({"value":92233720368547758.00})");
  EXPECT_FALSE(internal::is_readable_layout(json, JsonSerde<Holder<Decimal<1>>>::type_layout()));
  EXPECT_EQ(JsonSerde<Holder<Epoch<std::milli>>>::type_layout(),
            "json<object<value<epoch<1,1000>>>>");
}

TEST(JsonName, RenamesAMember) {
  const std::string json =
      R"j({"2xx":3,"CO(GT)":2.60,"a \"long\" name with <, @ and %41 in °C":"x","name\"space":true})j";
  const Result<Station> station = JsonSerde<Station>::read(json);
  ASSERT_TRUE(station.ok()) << station.error().message();
  EXPECT_EQ(station->co.unscaled(), 260);
  EXPECT_EQ((bytes_of<Station, JsonSerde<Station>>(*station)), json);
  EXPECT_THAT(Serde<Air>::read(R"({"2xx":3,"co":1})").error().message(),
              HasSubstr("'/CO(GT)' is missing"));

  const std::string layout = internal::layout_of<Air>();
  std::string_view rest = layout;
  const state::TypeLayout object = state::take_layout(rest).arguments.at(0);
  ASSERT_EQ(object.arguments.size(), 3U);
  EXPECT_EQ(object.arguments[2].member_name(), R"(a "long" name with <, @ and %41 in °C)");
}

}  // namespace weir::member_types_test
