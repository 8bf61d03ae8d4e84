// The queries with windows. Each emits one final result when a window closes.
#include "apps/samples/nexmark/queries.h"
#include "apps/samples/nexmark/query_support.h"

#include <weir/state/aggregate_serde.h>

#include <optional>

namespace weir::nexmark {

struct AuctionCount {
  Id auction = 0;
  std::int64_t bids = 0;
  Timestamp window_start = 0;
};
BOOST_DESCRIBE_STRUCT(AuctionCount, (), (auction, bids, window_start))

struct BidderCount {
  Id bidder = 0;
  std::int64_t bids = 0;
  Timestamp window_start = 0;
  Timestamp window_end = 0;
};
BOOST_DESCRIBE_STRUCT(BidderCount, (), (bidder, bids, window_start, window_end))

struct NewSeller {
  Id id = 0;
  std::string name;
  Timestamp window_start = 0;
};
BOOST_DESCRIBE_STRUCT(NewSeller, (), (id, name, window_start))

// A bid as programs declared it before JsonSerde read described types.
struct NlohmannBid {
  Id auction = 0;
  Id bidder = 0;
  std::int64_t price = 0;
  std::string channel;
  std::string url;
  Timestamp date_time = 0;
  std::string extra;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(NlohmannBid, auction, bidder, price, channel, url, date_time,
                                   extra)

}  // namespace weir::nexmark

namespace weir {
template <>
struct Serde<nexmark::AuctionCount> : JsonSerde<nexmark::AuctionCount> {};
template <>
struct Serde<nexmark::BidderCount> : JsonSerde<nexmark::BidderCount> {};
template <>
struct Serde<nexmark::NewSeller> : JsonSerde<nexmark::NewSeller> {};
template <>
struct Serde<nexmark::NlohmannBid> : JsonSerde<nexmark::NlohmannBid> {};
}  // namespace weir

namespace weir::nexmark {
namespace {

constexpr std::chrono::milliseconds kWindowSize = std::chrono::seconds(10);
constexpr std::chrono::milliseconds kWindowAdvance = std::chrono::seconds(2);

struct Activity {
  std::string name;
  bool has_registered = false;
  bool has_sold = false;
};

AuctionCount auction_count(const Windowed<Id>& auction, std::int64_t bids) {
  return {auction.key, bids, auction.start};
}

// SELECT auction, count(*) FROM bid GROUP BY auction, TUMBLE(10 s)
//
// This is what a first program looks like: it reads whole bids, does not use the topic's key and
// does not pre-aggregate.
template <class BidType>
void count_by_auction(StreamBuilder& builder, std::string_view output) {
  const auto rows = from<BidType>(builder, kBids)
                        .group_by([](const BidType& bid) { return bid.auction; })
                        .windowed_by(TimeWindows::tumbling(kWindowSize, kGrace))
                        .emit(Emit::kOnClose)
                        .count({"bids"})
                        .to_stream()
                        .map_values(&auction_count);
  insert_into(output, rows);
}

}  // namespace

// SELECT the rows with the highest count in each window
// FROM (SELECT auction, count(*) FROM bid GROUP BY auction, HOP(10 s, every 2 s))
void q5(StreamBuilder& builder, std::string_view output) {
  const auto rows =
      from<Offer>(builder, kBids)
          .group_by_key()
          .windowed_by(TimeWindows::hopping(kWindowSize, kWindowAdvance, kGrace))
          .emit(Emit::kOnClose, ResultTime::kWindowEnd)
          .count({"bids"})
          .top_per_window("hot-items", Top::highest(1).with_ties(),
                          [](std::int64_t bids) { return bids; })
          .map_values([](const Windowed<Id>& auction, const Ranked<std::int64_t>& bids) {
            return auction_count(auction, bids.value);
          });
  insert_into(output, rows);
}

// SELECT the bids with the highest price FROM bid GROUP BY TUMBLE(10 s)
void q7(StreamBuilder& builder, std::string_view output) {
  const auto rows = from<OfferWithExtra>(builder, kBids)
                        .group_by(AllKeys{})
                        .pre_aggregate()
                        .windowed_by(TimeWindows::tumbling(kWindowSize, kGrace))
                        .top("highest-bids", Top::highest(1).with_ties(), &OfferWithExtra::price)
                        .map_values([](const Ranked<OfferWithExtra>& bid) { return bid.value; });
  insert_into(output, rows);
}

// SELECT DISTINCT p.id, name, window_start FROM person p JOIN auction a
// ON p.id = a.seller AND both are in the same TUMBLE(10 s)
void q8(StreamBuilder& builder, std::string_view output) {
  const auto persons = from<Person>(builder, kPersons).group_by_key();
  const auto sellers =
      from<AuctionTerms>(builder, kAuctions)
          .map([](const AuctionTerms& auction) { return std::pair(auction.seller, auction.id); })
          .group_by_key()
          .named("sellers");
  const auto rows =
      persons
          .cogroup([](const Person& person, const Activity& seen) {
            return Activity{person.name, true, seen.has_sold};
          })
          .cogroup(sellers,
                   [](Id /*auction*/, const Activity& seen) {
                     return Activity{seen.name, seen.has_registered, true};
                   })
          .windowed_by(TimeWindows::tumbling(kWindowSize, kGrace))
          .emit(Emit::kOnClose)
          .aggregate(WindowStore<Id, Activity>{"activity"}, [] { return Activity{}; })
          .to_stream()
          .filter([](const std::optional<Activity>& seen) {
            return seen && seen->has_registered && seen->has_sold;
          })
          .map_values([](const Windowed<Id>& person, const std::optional<Activity>& seen) {
            return NewSeller{person.key, seen ? seen->name : "", person.start};
          });
  insert_into(output, rows);
}

// SELECT bidder, count(*), window_start, window_end FROM bid GROUP BY bidder, SESSION(10 s)
void q11(StreamBuilder& builder, std::string_view output) {
  const auto rows =
      from<Offer>(builder, kBids)
          .group_by([](const Offer& bid) { return bid.bidder; })
          .windowed_by(SessionWindows::with_gap(kWindowSize, kGrace))
          .emit(Emit::kOnClose)
          .count({"sessions"})
          .to_stream()
          .map_values([](const SessionWindowed<Id>& bidder, std::optional<std::int64_t> bids) {
            return BidderCount{bidder.key, bids.value_or(0), bidder.start,
                               bidder.end + kWindowSize.count()};
          });
  insert_into(output, rows);
}

// SELECT bidder, count(*), window_start, window_end FROM bid
// GROUP BY bidder, TUMBLE(10 s of processing time)
void q12(StreamBuilder& builder, std::string_view output) {
  const auto rows =
      from<Offer>(builder, kBids)
          .group_by([](const Offer& bid) { return bid.bidder; })
          .pre_aggregate()
          .windowed_by(TimeWindows::tumbling(kWindowSize, kNoGrace).in_processing_time())
          .emit(Emit::kOnClose)
          .count({"bids"})
          .to_stream()
          .map_values([](const Windowed<Id>& bidder, std::int64_t bids) {
            return BidderCount{bidder.key, bids, bidder.start, bidder.end};
          });
  insert_into(output, rows);
}

void count_bids(StreamBuilder& builder, std::string_view output) {
  count_by_auction<Bid>(builder, output);
}

void count_nlohmann_bids(StreamBuilder& builder, std::string_view output) {
  count_by_auction<NlohmannBid>(builder, output);
}

}  // namespace weir::nexmark
