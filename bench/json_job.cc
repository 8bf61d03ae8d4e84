#include "bench/jobs.h"

#include <weir/runtime/rng.h>
#include <weir/state/json_serde.h>

#include <fmt/format.h>

#include <simdjson.h>

// json: auction bids of about 210 bytes, read into a struct and written from it.

namespace weir::bench::json_job {

template <bool IsDescribed>
struct BidOf {
  std::int64_t auction = 0;
  std::int64_t bidder = 0;
  std::int64_t price = 0;
  std::string channel;
  std::string url;
  std::int64_t date_time = 0;
  std::string extra;
};
using DescribedBid = BidOf<true>;
using ConvertedBid = BidOf<false>;
BOOST_DESCRIBE_STRUCT(DescribedBid, (), (auction, bidder, price, channel, url, date_time, extra))
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ConvertedBid, auction, bidder, price, channel, url, date_time,
                                   extra)

namespace {

constexpr std::size_t kBids = 4096;

std::int64_t price_of(std::uint64_t index) {
  return static_cast<std::int64_t>(index % kBids * 977);
}

// Each text has the spare capacity that simdjson needs to read it in place.
const std::vector<std::string>& bid_texts() {
  static const std::vector<std::string> texts = [] {
    std::vector<std::string> made;
    Rng rng(1);
    for (std::size_t i = 0; i < kBids; ++i) {
      made.push_back(fmt::format(
          R"({{"auction":{},"bidder":{},"price":{},"channel":"channel-{}",)"
          R"("url":"https://example.com/{:x}/item.htm?query=1","date_time":{},"extra":"{:x}{:x}"}})",
          1000 + rng.below(100'000), 1000 + rng.below(20'000), price_of(i), rng.below(10'000),
          rng.next(), 1'790'000'000'000 + i, rng.next(), rng.next()));
      made.back().reserve(made.back().size() + simdjson::SIMDJSON_PADDING);
    }
    return made;
  }();
  return texts;
}

template <class Read>
Status read_bids(Run& run, Read read) {
  const std::vector<std::string>& texts = bid_texts();
  std::uint64_t correct = 0;
  run.start();
  for (std::uint64_t i = 0; i < run.items(); ++i) {
    const auto bid = read(texts[i % kBids]);
    correct += bid.ok() && bid->price == price_of(i) && !bid->extra.empty() ? 1U : 0U;
  }
  run.stop();
  return expect_equal(correct, run.items(), "the number of correct bids");
}

template <class Bid>
Status read_with_serde(Run& run) {
  return read_bids(run, [](const std::string& text) { return JsonSerde<Bid>::read(text); });
}

// The fastest form: members in their known order, and no validation of what it skips.
Status read_with_simdjson(Run& run) {
  simdjson::ondemand::parser parser;
  return read_bids(run, [&](const std::string& text) -> Result<DescribedBid> {
    simdjson::ondemand::document document = parser.iterate(text, text.capacity());
    simdjson::ondemand::object object = document.get_object();
    return DescribedBid{object.find_field("auction").get_int64(),
                        object.find_field("bidder").get_int64(),
                        object.find_field("price").get_int64(),
                        std::string(object.find_field("channel").get_string().value()),
                        std::string(object.find_field("url").get_string().value()),
                        object.find_field("date_time").get_int64(),
                        std::string(object.find_field("extra").get_string().value())};
  });
}

Status read_with_nlohmann(Run& run) {
  return read_bids(run, [](const std::string& text) -> Result<ConvertedBid> {
    return nlohmann::json::parse(text).get<ConvertedBid>();
  });
}

template <class Bid>
Status write_bids(Run& run) {
  std::vector<Bid> bids;
  for (const std::string& text : bid_texts()) {
    WEIR_TRY_ASSIGN(bids.emplace_back(), JsonSerde<Bid>::read(text));
  }
  std::string out;
  std::uint64_t correct = 0;
  run.start();
  for (std::uint64_t i = 0; i < run.items(); ++i) {
    out.clear();
    JsonSerde<Bid>::write(bids[i % kBids], out);
    correct += out.size() == bid_texts()[i % kBids].size() ? 1U : 0U;
  }
  run.stop();
  return expect_equal(correct, run.items(), "the number of bids of the right size");
}

}  // namespace
}  // namespace weir::bench::json_job

namespace weir::bench {

std::vector<Case> json_cases() {
  using json_job::ConvertedBid;
  using json_job::DescribedBid;
  std::vector<Case> cases(3);
  cases[0].name = "read_described";
  cases[0].contenders = {{"weir", json_job::read_with_serde<DescribedBid>},
                         {"simdjson", json_job::read_with_simdjson},
                         {"nlohmann", json_job::read_with_nlohmann, 0.2}};
  cases[1].name = "read_converted";
  cases[1].contenders = {{"weir", json_job::read_with_serde<ConvertedBid>, 0.2},
                         {"nlohmann", json_job::read_with_nlohmann, 0.2}};
  cases[2].name = "write_described";
  cases[2].contenders = {{"weir", json_job::write_bids<DescribedBid>},
                         {"converted", json_job::write_bids<ConvertedBid>, 0.2}};
  for (Case& one : cases) {
    one.unit = "record";
    one.items = 500'000;
  }
  return cases;
}

}  // namespace weir::bench
