// The queries that join auctions with persons or bids.
#include "apps/samples/nexmark/queries.h"
#include "apps/samples/nexmark/query_support.h"

#include <weir/state/aggregate_serde.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <tuple>
#include <vector>

namespace weir::nexmark {

struct LocalItem {
  std::string name;
  std::string city;
  std::string state;
  Id id = 0;
};
BOOST_DESCRIBE_STRUCT(LocalItem, (), (name, city, state, id))

struct CategoryAverage {
  Id category = 0;
  std::int64_t average = 0;
};
BOOST_DESCRIBE_STRUCT(CategoryAverage, (), (category, average))

struct SellerAverage {
  Id seller = 0;
  std::int64_t average = 0;
};
BOOST_DESCRIBE_STRUCT(SellerAverage, (), (seller, average))

struct AuctionWithOffer : Auction {
  Id auction = 0;
  Id bidder = 0;
  std::int64_t price = 0;
  Timestamp bid_date_time = 0;
  std::string bid_extra;
};
BOOST_DESCRIBE_STRUCT(AuctionWithOffer, (Auction),
                      (auction, bidder, price, bid_date_time, bid_extra))

struct AuctionWithBid : AuctionWithOffer {
  std::string channel;
  std::string url;
};
BOOST_DESCRIBE_STRUCT(AuctionWithBid, (AuctionWithOffer), (channel, url))

}  // namespace weir::nexmark

namespace weir {
template <>
struct Serde<nexmark::LocalItem> : JsonSerde<nexmark::LocalItem> {};
template <>
struct Serde<nexmark::CategoryAverage> : JsonSerde<nexmark::CategoryAverage> {};
template <>
struct Serde<nexmark::SellerAverage> : JsonSerde<nexmark::SellerAverage> {};
template <>
struct Serde<nexmark::AuctionWithOffer> : JsonSerde<nexmark::AuctionWithOffer> {};
template <>
struct Serde<nexmark::AuctionWithBid> : JsonSerde<nexmark::AuctionWithBid> {};
}  // namespace weir

namespace weir::nexmark {
namespace {

// Types that are only stored are plain structs, whose encoding is cheaper than JSON.

struct Resident {
  std::string name;
  std::string city;
  std::string state;
};

// A bid that was made while its auction was open.
struct Sale {
  Id auction = 0;
  Id seller = 0;
  Id category = 0;
  Timestamp expires = 0;
  Id bidder = 0;
  std::int64_t price = 0;
  Timestamp date_time = 0;
  std::string extra;
};

struct PriceTotal {
  std::int64_t sum = 0;
  std::int64_t count = 0;
};

struct PastSale {
  Timestamp expires = 0;
  Id auction = 0;
  std::int64_t price = 0;
};

constexpr KvStore<Id, Sale> kBestBids{"best-bids"};
constexpr TimerStore<Id> kClosingTimes{"closing-times"};

// Keeps the highest bid of each auction, the earliest among equals, and forwards it once no more
// can arrive.
class Auctioneer : public FixedKeyProcessor<Id, Sale, Sale> {
 public:
  void init(Context& context) override {
    best_ = context.store(kBestBids);
    timers_ =
        context.timers(kClosingTimes, [this, &context](const FixedKeyRecord<Id, Timestamp>& timer) {
          if (std::optional<Sale> sale = best_.erase(timer.key())) {
            context.forward(timer.with_value(std::move(*sale)));
          }
        });
  }

  void process(const Input& record) override {
    const Sale& bid = record.value;
    const std::optional<Sale> best = best_.get(bid.auction);
    if (!best) {
      timers_.set(record, bid.expires + kGrace.period.count() + 1);
    }
    if (!best || std::tie(bid.price, best->date_time) > std::tie(best->price, bid.date_time)) {
      best_.put(bid.auction, bid);
    }
  }

 private:
  KeyValueStoreView<Id, Sale> best_;
  FixedKeyTimers<Id> timers_;
};

// SELECT the highest bid of each auction FROM auction a JOIN bid b
// ON a.id = b.auction AND b.date_time BETWEEN a.date_time AND a.expires
template <class BidColumns>
Stream<Id, Sale> winning_bids(const Stream<Id, AuctionTerms>& auctions,
                              const Stream<Id, BidColumns>& bids) {
  return auctions
      .join(bids, JoinUntil{[](const AuctionTerms& auction) { return auction.expires; }, kGrace},
            [](const AuctionTerms& auction, const BidColumns& bid) {
              Sale sale{auction.id, auction.seller, auction.category, auction.expires,
                        bid.bidder, bid.price,      bid.date_time,    {}};
              if constexpr (requires { bid.extra; }) {
                sale.extra = bid.extra;
              }
              return sale;
            },
            {.name = "open-auctions", .unique_left = true})
      .process_values([] { return std::make_unique<Auctioneer>(); }, kBestBids, kClosingTimes);
}

Stream<Id, Sale> winning_prices(StreamBuilder& builder) {
  const auto auctions = from<AuctionTerms>(builder, kAuctions);
  return winning_bids(auctions, from<Offer>(builder, kBids));
}

std::vector<PastSale> keep_last_ten(const Sale& sale, std::vector<PastSale> sales) {
  sales.push_back({sale.expires, sale.auction, sale.price});
  if (sales.size() > 10) {
    sales.erase(std::ranges::min_element(
        sales, {}, [](const PastSale& past) { return std::pair(past.expires, past.auction); }));
  }
  return sales;
}

}  // namespace

// SELECT name, city, state, a.id FROM person p JOIN auction a ON p.id = a.seller
// WHERE state IN ('CA', 'ID', 'OR') AND category = 10
void q3(StreamBuilder& builder, std::string_view output) {
  const auto residents =
      from<Person>(builder, kPersons)
          .filter(
              [](const Person& p) { return p.state == "CA" || p.state == "ID" || p.state == "OR"; })
          .map_values([](const Person& p) { return Resident{p.name, p.city, p.state}; });
  const auto items =
      from<AuctionTerms>(builder, kAuctions)
          .filter([](const AuctionTerms& auction) { return auction.category == 10; })
          .map([](const AuctionTerms& auction) { return std::pair(auction.seller, auction.id); });
  const auto rows = residents.join(
      items, kJoinForever,
      [](const Resident& p, Id item) { return LocalItem{p.name, p.city, p.state, item}; },
      {.name = "sellers", .unique_left = true});
  insert_into(output, rows);
}

// SELECT category, avg(price) FROM winning_bids GROUP BY category
void q4(StreamBuilder& builder, std::string_view output) {
  const auto rows =
      winning_prices(builder)
          .group_by([](const Sale& sale) { return sale.category; })
          .pre_aggregate()
          .aggregate(KvStore<Id, PriceTotal>{"totals"}, Columns<Sale, PriceTotal>()
                                                            .sum(&PriceTotal::sum, &Sale::price)
                                                            .count(&PriceTotal::count))
          .to_stream()
          .map_values([](Id category, const PriceTotal& total) {
            return CategoryAverage{category, total.sum / total.count};
          });
  insert_into(output, rows);
}

// SELECT seller, avg(price) FROM the ten winning_bids of each seller that expired last
// GROUP BY seller
void q6(StreamBuilder& builder, std::string_view output) {
  const auto rows = winning_prices(builder)
                        .group_by([](const Sale& sale) { return sale.seller; })
                        .aggregate(
                            KvStore<Id, std::vector<PastSale>>{"last-sales"},
                            [] { return std::vector<PastSale>(); }, &keep_last_ten)
                        .to_stream()
                        .map_values([](Id seller, const std::vector<PastSale>& sales) {
                          std::int64_t sum = 0;
                          for (const PastSale& sale : sales) {
                            sum += sale.price;
                          }
                          return SellerAverage{seller, sum / std::ssize(sales)};
                        });
  insert_into(output, rows);
}

// SELECT a.*, w.* FROM winning_bids w JOIN auction a ON a.id = w.auction
void q9(StreamBuilder& builder, std::string_view output) {
  const auto auctions = from<Auction>(builder, kAuctions);
  const auto terms = auctions.map_values([](const Auction& a) {
    return AuctionTerms{a.id, a.seller, a.category, a.date_time, a.expires};
  });
  const auto rows =
      winning_bids(terms, from<OfferWithExtra>(builder, kBids))
          .join(auctions.to_table(KvStore<Id, Auction>{"auctions"}),
                [](const Sale& w, const Auction& a) {
                  return AuctionWithOffer{a, w.auction, w.bidder, w.price, w.date_time, w.extra};
                });
  insert_into(output, rows);
}

// SELECT a.*, b.* FROM auction a JOIN bid b ON a.id = b.auction WHERE category = 10
void q20(StreamBuilder& builder, std::string_view output) {
  // A bid is stored until its auction arrives, so the other categories take part as empty rows.
  const auto auctions = from<Auction>(builder, kAuctions).map_values([](const Auction& a) {
    return a.category == 10 ? std::vector{a} : std::vector<Auction>();
  });
  const auto rows =
      auctions
          .join(from<Bid>(builder, kBids), kJoinForever,
                [](const std::vector<Auction>& a, const Bid& b) -> std::optional<AuctionWithBid> {
                  if (a.empty()) {
                    return std::nullopt;
                  }
                  return AuctionWithBid{
                      {a[0], b.auction, b.bidder, b.price, b.date_time, b.extra}, b.channel, b.url};
                },
                {.name = "auctions", .unique_left = true})
          .filter([](const std::optional<AuctionWithBid>& row) { return row.has_value(); });
  insert_into(output, rows);
}

}  // namespace weir::nexmark
