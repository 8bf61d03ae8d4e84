#include "bench/jobs.h"

#include <weir/runtime/rng.h>
#include <weir/state/json_serde.h>
#include <weir/state/schemas/avro_value.h>
#include <weir/state/schemas/described_avro.h>

#include <fmt/format.h>

// avro: auction bids of about 200 bytes in Avro, against the same bids as JSON.

namespace weir::bench::avro_job {

struct Bid {
  std::int64_t auction = 0;
  std::int64_t bidder = 0;
  std::int64_t price = 0;
  std::string channel;
  std::string url;
  std::int64_t date_time = 0;
  std::string extra;
};
BOOST_DESCRIBE_STRUCT(Bid, (), (auction, bidder, price, channel, url, date_time, extra))

namespace {

constexpr std::size_t kBids = 4096;

// Another order, a narrower number, a union and a field that the struct lacks.
constexpr std::string_view kOtherSchema = R"({"type":"record","name":"auctions.Bid","fields":[
  {"name":"date_time","type":"long"},{"name":"auction","type":"int"},
  {"name":"bidder","type":"long"},{"name":"region","type":"string","default":"eu"},
  {"name":"channel","type":["null","string"]},{"name":"price","type":"long"},
  {"name":"url","type":"string"},{"name":"extra","type":"string"}]})";

struct Corpus {
  std::vector<Bid> bids;
  std::vector<std::string> json;
  std::vector<std::string> own;
  std::vector<std::string> other;
  avro::Schema other_schema = avro::Schema::parse(kOtherSchema).value();
};

const Corpus& bid_corpus() {
  static const Corpus corpus = [] {
    Corpus made;
    Rng rng(1);
    const auto below = [&](std::uint64_t end) { return static_cast<std::int64_t>(rng.below(end)); };
    for (std::size_t i = 0; i < kBids; ++i) {
      const Bid& bid = made.bids.emplace_back(
          Bid{1000 + below(100'000), 1000 + below(20'000), below(4'000'000),
              fmt::format("channel-{}", below(10'000)),
              fmt::format("https://example.com/{:x}/item.htm?query=1", rng.next()),
              1'790'000'000'000 + below(1'000'000), fmt::format("{:x>115x}", rng.next())});
      JsonSerde<Bid>::write(bid, made.json.emplace_back());
      avro::encode(bid, made.own.emplace_back()).ignore("reading checks the bytes");
      made.other.push_back(avro::Value::from_json(made.other_schema, made.json.back())->bytes());
    }
    return made;
  }();
  return corpus;
}

template <class Read>
Status read_all(Run& run, const std::vector<std::string>& records, Read read) {
  const std::vector<Bid>& bids = bid_corpus().bids;
  std::uint64_t correct = 0;
  run.start();
  for (std::uint64_t i = 0; i < run.items(); ++i) {
    const Result<Bid> bid = read(records[i % kBids]);
    correct += bid.ok() && bid->price == bids[i % kBids].price && !bid->extra.empty() ? 1U : 0U;
  }
  run.stop();
  return expect_equal(correct, run.items(), "the number of correct bids");
}

Status read_avro(Run& run, const avro::Schema& writer, const std::vector<std::string>& records) {
  WEIR_TRY_ASSIGN(const auto resolver, avro::Resolver::create(*avro::schema_of<Bid>(), writer));
  return read_all(run, records, [&](ByteView bytes) { return avro::decode<Bid>(resolver, bytes); });
}

Status read_own(Run& run) {
  return read_avro(run, *avro::schema_of<Bid>(), bid_corpus().own);
}

Status read_other(Run& run) {
  return read_avro(run, bid_corpus().other_schema, bid_corpus().other);
}

Status read_json(Run& run) {
  return read_all(run, bid_corpus().json, JsonSerde<Bid>::read);
}

template <class Write>
Status write_all(Run& run, const std::vector<std::string>& expected, Write write) {
  const std::vector<Bid>& bids = bid_corpus().bids;
  std::string out;
  std::uint64_t correct = 0;
  run.start();
  for (std::uint64_t i = 0; i < run.items(); ++i) {
    out.clear();
    write(bids[i % kBids], out);
    correct += out.size() == expected[i % kBids].size() ? 1U : 0U;
  }
  run.stop();
  return expect_equal(correct, run.items(), "the number of bids of the right size");
}

Status write_avro(Run& run) {
  return write_all(run, bid_corpus().own, [](const Bid& bid, std::string& out) {
    avro::encode(bid, out).ignore("the size is checked");
  });
}

Status write_json(Run& run) {
  return write_all(run, bid_corpus().json, JsonSerde<Bid>::write);
}

}  // namespace
}  // namespace weir::bench::avro_job

namespace weir::bench {

std::vector<Case> avro_cases() {
  std::vector<Case> cases(3);
  cases[0].name = "read";
  cases[0].contenders = {{"weir", avro_job::read_own}, {"json", avro_job::read_json}};
  cases[1].name = "read_resolved";
  cases[1].contenders = {{"weir", avro_job::read_other}, {"json", avro_job::read_json}};
  cases[2].name = "write";
  cases[2].contenders = {{"weir", avro_job::write_avro}, {"json", avro_job::write_json}};
  for (Case& one : cases) {
    one.unit = "record";
    one.items = 500'000;
  }
  return cases;
}

}  // namespace weir::bench
