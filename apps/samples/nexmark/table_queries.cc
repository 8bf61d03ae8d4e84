// The queries whose result is a table that every bid can change. Their output is its updates.
#include "apps/samples/nexmark/queries.h"
#include "apps/samples/nexmark/query_support.h"

#include <weir/state/aggregate_serde.h>

#include <utility>

namespace weir::nexmark {

struct OfferWithChannel : Offer {
  std::string channel;
};
BOOST_DESCRIBE_STRUCT(OfferWithChannel, (Offer), (channel))

// Stored as a plain struct, and described for the rows that derive from it.
struct BidCounts {
  std::int64_t total_bids = 0;
  std::int64_t rank1_bids = 0;
  std::int64_t rank2_bids = 0;
  std::int64_t rank3_bids = 0;
  std::int64_t total_bidders = 0;
  std::int64_t rank1_bidders = 0;
  std::int64_t rank2_bidders = 0;
  std::int64_t rank3_bidders = 0;
  std::int64_t total_auctions = 0;
  std::int64_t rank1_auctions = 0;
  std::int64_t rank2_auctions = 0;
  std::int64_t rank3_auctions = 0;
  Timestamp latest = 0;
};
BOOST_DESCRIBE_STRUCT(BidCounts, (),
                      (total_bids, rank1_bids, rank2_bids, rank3_bids, total_bidders, rank1_bidders,
                       rank2_bidders, rank3_bidders, total_auctions, rank1_auctions, rank2_auctions,
                       rank3_auctions))

struct DayCounts : BidCounts {
  std::string day;
};
BOOST_DESCRIBE_STRUCT(DayCounts, (BidCounts), (day))

struct ChannelCounts : DayCounts {
  std::string channel;
  std::string minute;
};
BOOST_DESCRIBE_STRUCT(ChannelCounts, (DayCounts), (channel, minute))

struct Prices {
  std::int64_t total_bids = 0;
  std::int64_t rank1_bids = 0;
  std::int64_t rank2_bids = 0;
  std::int64_t rank3_bids = 0;
  std::int64_t min_price = 0;
  std::int64_t max_price = 0;
  std::int64_t sum_price = 0;
};
BOOST_DESCRIBE_STRUCT(Prices, (),
                      (total_bids, rank1_bids, rank2_bids, rank3_bids, min_price, max_price,
                       sum_price))

struct AuctionPrices : Prices {
  Id auction = 0;
  std::string day;
  std::int64_t avg_price = 0;
};
BOOST_DESCRIBE_STRUCT(AuctionPrices, (Prices), (auction, day, avg_price))

struct PlacedBid : Bid {
  std::int64_t place = 0;
};
BOOST_DESCRIBE_STRUCT(PlacedBid, (Bid), (place))

}  // namespace weir::nexmark

namespace weir {
template <>
struct Serde<nexmark::OfferWithChannel> : JsonSerde<nexmark::OfferWithChannel> {};
template <>
struct Serde<nexmark::DayCounts> : JsonSerde<nexmark::DayCounts> {};
template <>
struct Serde<nexmark::ChannelCounts> : JsonSerde<nexmark::ChannelCounts> {};
template <>
struct Serde<nexmark::AuctionPrices> : JsonSerde<nexmark::AuctionPrices> {};
template <>
struct Serde<nexmark::PlacedBid> : JsonSerde<nexmark::PlacedBid> {};
}  // namespace weir

namespace weir::nexmark {
namespace {

using IdPair = std::pair<Id, Id>;

// A Bid as a plain struct, whose encoding is cheaper than JSON.
struct StoredBid {
  Id auction = 0;
  Id bidder = 0;
  std::int64_t price = 0;
  std::string channel;
  std::string url;
  Timestamp date_time = 0;
  std::string extra;
};

template <class To, class From>
To bid_as(const From& bid) {
  return {bid.auction, bid.bidder, bid.price, bid.channel, bid.url, bid.date_time, bid.extra};
}

Stream<Id, StoredBid> bids_to_store(StreamBuilder& builder) {
  return from<Bid>(builder, kBids).map_values(&bid_as<StoredBid, Bid>);
}

constexpr auto kIsRank1 = [](const Offer& bid) { return bid.price < 10'000; };
constexpr auto kIsRank3 = [](const Offer& bid) { return bid.price >= 1'000'000; };
constexpr auto kIsRank2 = [](const Offer& bid) { return !kIsRank1(bid) && !kIsRank3(bid); };

// count(*), count(DISTINCT bidder) and count(DISTINCT auction), in total and for each price rank.
template <class BidColumns>
Columns<BidColumns, BidCounts> bid_counts() {
  return Columns<BidColumns, BidCounts>()
      .count(&BidCounts::total_bids)
      .count(&BidCounts::rank1_bids, kIsRank1)
      .count(&BidCounts::rank2_bids, kIsRank2)
      .count(&BidCounts::rank3_bids, kIsRank3)
      .count_distinct(&Offer::bidder, {{&BidCounts::total_bidders},
                                       {&BidCounts::rank1_bidders, kIsRank1},
                                       {&BidCounts::rank2_bidders, kIsRank2},
                                       {&BidCounts::rank3_bidders, kIsRank3}})
      .count_distinct(&Offer::auction, {{&BidCounts::total_auctions},
                                        {&BidCounts::rank1_auctions, kIsRank1},
                                        {&BidCounts::rank2_auctions, kIsRank2},
                                        {&BidCounts::rank3_auctions, kIsRank3}});
}

}  // namespace

// SELECT day, bid_counts FROM bid GROUP BY day
void q15(StreamBuilder& builder, std::string_view output) {
  const auto rows = from<Offer>(builder, kBids)
                        .group_by([](const Offer& bid) { return day_of(bid.date_time); })
                        .pre_aggregate()
                        .aggregate(KvStore<std::int64_t, BidCounts>{"days"}, bid_counts<Offer>())
                        .to_stream()
                        .map_values([](std::int64_t day, const BidCounts& counts) {
                          return DayCounts{counts, day_text(day)};
                        });
  insert_into(output, rows);
}

// SELECT channel, day, minute(max(date_time)), bid_counts FROM bid GROUP BY channel, day
void q16(StreamBuilder& builder, std::string_view output) {
  using ChannelDay = std::pair<std::string, std::int64_t>;
  const auto rows =
      from<OfferWithChannel>(builder, kBids)
          .group_by([](const OfferWithChannel& bid) {
            return ChannelDay(bid.channel, day_of(bid.date_time));
          })
          .pre_aggregate()
          .aggregate(KvStore<ChannelDay, BidCounts>{"channels"},
                     bid_counts<OfferWithChannel>().max(&BidCounts::latest, &Offer::date_time))
          .to_stream()
          .map_values([](const ChannelDay& key, const BidCounts& counts) {
            return ChannelCounts{
                {counts, day_text(key.second)}, key.first, minute_text(counts.latest)};
          });
  insert_into(output, rows);
}

// SELECT auction, day, count(*) in total and for each price rank, min, max, avg and sum(price)
// FROM bid GROUP BY auction, day
void q17(StreamBuilder& builder, std::string_view output) {
  const auto rows =
      from<Offer>(builder, kBids)
          .select_key([](const Offer& bid) { return IdPair(bid.auction, day_of(bid.date_time)); })
          .assume_partitioned()  // the topic is partitioned by auction
          .group_by_key()
          .aggregate(KvStore<IdPair, Prices>{"prices"}, Columns<Offer, Prices>()
                                                            .count(&Prices::total_bids)
                                                            .count(&Prices::rank1_bids, kIsRank1)
                                                            .count(&Prices::rank2_bids, kIsRank2)
                                                            .count(&Prices::rank3_bids, kIsRank3)
                                                            .min(&Prices::min_price, &Offer::price)
                                                            .max(&Prices::max_price, &Offer::price)
                                                            .sum(&Prices::sum_price, &Offer::price))
          .to_stream()
          .map_values([](const IdPair& key, const Prices& prices) {
            return AuctionPrices{prices, key.first, day_text(key.second),
                                 prices.sum_price / prices.total_bids};
          });
  insert_into(output, rows);
}

// SELECT the bid with the highest date_time FROM bid GROUP BY auction, bidder
void q18(StreamBuilder& builder, std::string_view output) {
  const auto rows =
      bids_to_store(builder)
          .select_key([](const StoredBid& bid) { return IdPair(bid.auction, bid.bidder); })
          .assume_partitioned()
          .group_by_key()
          .reduce(KvStore<IdPair, StoredBid>{"last-bids"},
                  [](const StoredBid& last, const StoredBid& bid) {
                    return bid.date_time >= last.date_time ? bid : last;
                  })
          .to_stream()
          .map_values(&bid_as<Bid, StoredBid>);
  insert_into(output, rows);
}

// SELECT *, row_number() OVER (PARTITION BY auction ORDER BY price DESC, date_time) AS place
// FROM bid WHERE place <= 10
void q19(StreamBuilder& builder, std::string_view output) {
  const auto rows = bids_to_store(builder)
                        .group_by_key()
                        .top("top-bids", Top::highest(10), &StoredBid::price)
                        .map_values([](const Ranked<StoredBid>& bid) {
                          return PlacedBid{bid_as<Bid>(bid.value), bid.rank};
                        });
  insert_into(output, rows);
}

}  // namespace weir::nexmark
