// Batches, threads and packed rows must not show in the results or messages of a run on files.
#include "apps/lib/input/csv_reader.h"
#include "apps/lib/input/file_records.h"
#include "operators/optimize/direct_calls.h"
#include "operators/optimize/packed_rows.h"

#include <weir/main.h>
#include <weir/operators/internal/user_topics.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <deque>
#include <filesystem>
#include <fstream>
#include <random>

namespace file_decoding_test {

// NOLINTNEXTLINE(readability-identifier-naming): in a type layout, "any" also means a converted member
enum class Side : std::uint8_t { kBuy, kSell, any };
BOOST_DESCRIBE_ENUM(Side, kBuy, kSell, any)

struct Venue {
  std::optional<std::string> name;
  std::pair<bool, float> fee;
};
WEIR_JSON(Venue, name, fee)

struct Order {
  std::string account;
  std::chrono::sys_seconds at;
  std::int16_t lots = 0;
  std::optional<weir::Decimal<2>> price;
  std::optional<weir::Epoch<std::milli>> settled;
  std::optional<Side> side;
  std::optional<Venue> venue_of_the_first_execution_of_it;
};
WEIR_JSON(Order, account, at, lots, price, settled, side, venue_of_the_first_execution_of_it)

namespace {

using Texts = std::vector<std::string>;
constexpr weir::Topic<std::string, Order> kOrders{"orders"};
constexpr std::int64_t kStart = 1'700'000'000;

// Writes what is delivered to the same list as the warnings.
class Transcript final : public weir::cli::BatchDecoder {
 public:
  Transcript(Texts& all, int* plain_lines) : all_(all), plain_lines_(plain_lines) {}

  void clear() override { lines_.clear(); }
  void add(const weir::Result<std::string_view>& value, std::uint64_t line) override {
    lines_.push_back({line, value.ok() ? std::string(*value) : value.error().message(), false});
  }
  bool add_plain(std::string_view json, std::uint64_t line) override {
    Order order;
    weir::internal::WantedMember none;
    const bool is_plain =
        plain_lines_ != nullptr &&
        weir::internal::read_plain_json(json, weir::Serde<Order>::json_shape(), &order, none);
    if (is_plain) {
      lines_.push_back({line, std::string(json), true});
    }
    return is_plain;
  }
  weir::Status deliver(std::uint64_t end_line) override {
    for (; !lines_.empty() && lines_.front().number < end_line; lines_.pop_front()) {
      all_.push_back(fmt::format("{} {}", lines_.front().number, lines_.front().text));
      if (lines_.front().is_plain) {
        ++*plain_lines_;
      }
    }
    return {};
  }

 private:
  struct Line {
    std::uint64_t number = 0;
    std::string text;
    bool is_plain = false;
  };
  Texts& all_;
  int* plain_lines_;
  std::deque<Line> lines_;
};

class FileDecoding : public testing::Test {
 protected:
  void TearDown() override { std::filesystem::remove(path_); }

  const std::string& path() const { return path_; }
  std::size_t below(std::size_t end) { return random_() % end; }
  // Mostly the first.
  std::string one_of(const Texts& texts) { return texts[below(8) == 0 ? below(texts.size()) : 0]; }

  Texts transcript(const weir::FileFormat& format, std::size_t batch_bytes,
                   int* plain_lines) const {
    Texts all;
    weir::cli::Notices notices([&all](const std::string& text) { all.push_back(text); });
    const weir::Status read = weir::cli::read_file_records(
        path_, {weir::Serde<Order>::type_layout(), {}, {}}, format, notices,
        {[&] { return std::make_unique<Transcript>(all, plain_lines); },
         batch_bytes == SIZE_MAX ? 1 : SIZE_MAX, batch_bytes});
    all.push_back(read.ok() ? "end" : read.error().message());
    return all;
  }

  std::string any_time() {
    return one_of({R"("2024-10-27T00:30:00Z")", "1700000000", "1700000000000", "20240301", "12",
                   R"("2024-10-27 02:30:00")", R"("2024-10-27T02:10:00.25")", R"("13/02/2024")",
                   R"("01/02/2024")", R"("2016-12-31T23:59:60Z")", "1.7e12", R"("1700000000000")",
                   R"("2024-03-01T10:00:00+02:00")", R"("2024-03-01T10:00:00,5Z")",
                   "1700000000000.5"});
  }
  std::string any_price() { return one_of({"1.5", "1.500", "1.505", "15e-1", R"("2.5")", "null"}); }
  std::string any_json() {
    return fmt::format(R"({{"account":"{}","at":{},"lots":{},"{}":{},"settled":{},{})"
                       R"("venue_of_the_first_execution_of_it":null}}{})",
                       one_of({"a", "\xe9"}), any_time(), one_of({"1", R"("2")"}),
                       one_of({"price", "Price"}), any_price(), any_time(),
                       one_of({R"("side":null,)", "", R"("Side":"kBuy",)"}),
                       one_of({"\n", "\r\n", "\n\n"}));
  }
  std::string any_csv() {
    return fmt::format("{},{},3{}{}",
                       one_of({"a", "\"b\nc\"", " d ", R"("e""")", "=\"007\"", "Total", "\"f"}),
                       any_time(), one_of({"," + any_price(), ""}), one_of({"\n", "\r\n", "\r"}));
  }

  // Returns the lots of each account, in the order of time and then of the file.
  std::map<std::string, std::string> write_orders(int count, std::size_t disorder) {
    std::ofstream file(path_);
    std::multimap<std::int64_t, std::pair<std::string, int>> by_time;
    for (int i = 0; i < count; ++i) {
      const std::int64_t at = kStart + (i / 50) + static_cast<std::int64_t>(below(disorder));
      const std::string account = fmt::format("a{}", below(200));
      file << fmt::format(R"({{"account":"{}","at":{},"lots":{}}})", account, at, i) << '\n';
      by_time.emplace(at, std::pair(account, i));
    }
    std::map<std::string, std::string> lots;
    for (const auto& [at, order] : by_time) {
      lots[order.first] += fmt::format("{} ", order.second);
    }
    return lots;
  }

 private:
  std::string path_ = testing::TempDir() + "weir-orders-" + std::to_string(::getpid());
  std::mt19937 random_{75};  // NOLINT(cert-msc32-c,cert-msc51-cpp): seeded on purpose
};

TEST_F(FileDecoding, ParallelBatchesGiveTheValuesAndWarningsOfOneReader) {
  int plain_lines = 0;
  for (int round = 0; round < 40; ++round) {
    const bool is_csv = round % 2 == 0;
    std::string text = is_csv ? "account,at,lots,price\na,13/02/2024,1,1\n" : "";
    for (int i = 0; i < 300; ++i) {
      text += is_csv ? any_csv() : any_json();
    }
    std::ofstream(path()) << text;
    weir::FileFormat format;
    format.time_zone = round % 4 < 2 ? "" : "Europe/Berlin";
    format.repeated_hour = round % 8 < 6 ? "later" : "";
    const Texts expected = transcript(format, SIZE_MAX, nullptr);
    // Without the option, the order of the rows is in doubt, and both readers stop at one line.
    const bool is_in_doubt =
        format.repeated_hour.empty() && expected.back().contains("--repeated-hour");
    ASSERT_TRUE(expected.back() == "end" || is_in_doubt) << expected.back();
    ASSERT_EQ(transcript(format, 1 + below(1000), &plain_lines), expected) << "round " << round;
  }
  EXPECT_GT(plain_lines, 1000);
}

TEST_F(FileDecoding, ALineThatIsSplitLaterGivesTheSameRecord) {
  const auto text_of = [](const weir::cli::CsvRecordView& row) {
    return fmt::format("{}-{} {} {} {} {}", row.line, row.last_line, row.fields, row.error,
                       row.texts, row.empty_quotes);
  };
  const Texts pieces{"abcdefg", "x",  ",",  ",",  "\"", ",\"y\",", "\"\"",
                     " ",       "\t", "\n", "\r", "#",  "=",       "\xEF\xBB\xBF"};
  for (int round = 0; round < 4000; ++round) {
    std::string text;
    for (int i = 0; i < 40; ++i) {
      text += pieces[below(pieces.size())];
    }
    const weir::cli::CsvDialect dialect{std::string_view(",,\t ")[below(4)],
                                        static_cast<weir::cli::CsvDialect::Quoting>(below(4)),
                                        one_of({"", "#"})};
    weir::cli::CsvReader whole(dialect, 50);
    whole.append(text, weir::cli::TextEnd::kComplete);
    weir::cli::CsvReader lines = whole;
    weir::cli::CsvReader splitter(dialect, 0);
    for (bool has_more = true; has_more;) {
      const auto line = lines.next_line();
      const auto* const found = line ? splitter.split(*line) : lines.next_view();
      has_more = line.has_value() || found != nullptr;
      if (found != nullptr || !has_more) {
        const auto* const expected = whole.next_view();
        ASSERT_EQ(found ? text_of(*found) : "", expected ? text_of(*expected) : "") << text;
      }
    }
  }
}

TEST_F(FileDecoding, APackedRowKeepsEveryMember) {
  const Texts lines{
      R"({"account":")" + std::string(100, 'a') +
          R"(","at":1700000000,"lots":-3,"price":-1.25,)"
          R"("settled":1700000000123,"side":"kSell",)"
          R"("venue_of_the_first_execution_of_it":{"fee":[true,0.5],"name":"x\u0000y"}})",
      R"({"account":"","at":1700000001,"lots":32767})",
      R"({"account":"c","at":1700000002,"lots":0,"venue_of_the_first_execution_of_it":{"fee":[false,2]}})"};
  std::ofstream(path()) << fmt::format("{}\n", fmt::join(lines, "\n"));
  weir::StreamBuilder builder;
  builder.from(kOrders, &Order::at).to(weir::Topic<std::string, Order>{"copies"});
  const weir::Topology topology = std::move(builder).build();
  ASSERT_TRUE(weir::internal::with_packed_rows(topology, "orders").has_value());
  const auto results = weir::run_files(topology, {{kOrders, path()}}).value().outputs.at("copies");
  ASSERT_EQ(results.size(), lines.size());
  for (std::size_t i = 0; i < lines.size(); ++i) {
    std::string expected;
    weir::Serde<Order>::write(weir::Serde<Order>::read(lines[i]).value(), expected);
    EXPECT_EQ(results[i].value, expected);
  }
}

constexpr weir::Topic<std::string, std::string> kHistories{"histories"};

weir::Topology histories(int refused_lots) {
  weir::StreamBuilder builder;
  builder.from(kOrders, &Order::at)
      .group_by(&Order::account)
      .aggregate(
          "lots", [] { return std::string(); },
          [refused_lots](const Order& order, const std::string& lots) {
            if (order.lots == refused_lots) {
              throw std::runtime_error("refused");
            }
            return fmt::format("{}{} ", lots, order.lots);
          })
      .to_stream()
      .to(kHistories);
  return std::move(builder).build();
}

TEST_F(FileDecoding, EachKeyKeepsItsOrderOnAnyNumberOfThreads) {
  ASSERT_TRUE(weir::internal::with_keyed_input(histories(-1), "orders").has_value());
  for (const std::size_t disorder : {1U, 100U}) {
    const std::map<std::string, std::string> expected = write_orders(24'000, disorder);
    for (const std::int64_t threads : {1, 2, 5}) {
      weir::AppOptions options;
      options.num_stream_threads = threads;
      const auto results = weir::run_files(histories(-1), {{kOrders, path()}}, options).value();
      std::map<std::string, std::string> found;
      for (const auto& row : results.read_all(kHistories)) {
        found[row.key.value_or("")] = row.value.value_or("");
      }
      EXPECT_EQ(found, expected) << threads;
      const auto failed = weir::run_files(histories(9'000), {{kOrders, path()}}, options);
      ASSERT_FALSE(failed.ok());
      EXPECT_TRUE(failed.error().message().starts_with(path() + ":9001: "))
          << failed.error().message();
    }
  }
}

TEST(KeyedInput, NeedsAMemberAndNoOrderBetweenKeys) {
  const auto is_divided = [](const auto& define) {
    weir::StreamBuilder builder;
    define(builder.from(kOrders, &Order::at));
    return weir::internal::with_keyed_input(std::move(builder).build(), "orders").has_value();
  };
  using Orders = weir::Stream<std::string, Order>;
  EXPECT_TRUE(
      is_divided([](const Orders& orders) { orders.group_by(&Order::account).count("n"); }));
  EXPECT_FALSE(is_divided([](const Orders& orders) {
    orders.group_by([](const Order& order) { return order.account; }).count("n");
  }));
  EXPECT_FALSE(is_divided([](const Orders& orders) {
    orders.group_by(&Order::account).count("n");
    orders.to(weir::Topic<std::string, Order>{"copies"});
  }));
}

}  // namespace
}  // namespace file_decoding_test
