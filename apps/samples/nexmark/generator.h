#pragma once

#include "apps/samples/nexmark/events.h"

#include <weir/runtime/rng.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>
#include <variant>
#include <vector>

namespace weir::nexmark {

using Event = std::variant<Person, Auction, Bid>;

// Makes events with Nexmark's proportions and skew (README.md). Equal options give equal
// events. Threading: confined to its owner.
class Generator {
 public:
  struct Options {
    std::uint64_t events = 1'000'000;
    std::uint64_t seed = 1;
    double rate = 10'000;  // events per second of event time
    bool omits_bids = false;
  };

  explicit Generator(const Options& options);

  // The next event in the order of arrival, or nullopt at the end.
  std::optional<Event> next();

 private:
  struct Channel {
    std::string name;
    std::string url;
  };

  Timestamp time_of(std::uint64_t number) const;
  std::optional<Event> make_event(Timestamp time);
  Person make_person(Timestamp time);
  Auction make_auction(Timestamp time);
  Bid make_bid(Timestamp time);
  // Three times in four, it is the person at `hot_offset` in the latest hundred.
  Id pick_person(Id hot_offset);
  Id pick_auction();
  std::int64_t pick_price();
  std::int64_t pick_bid_price(Timestamp time);
  std::string letters(std::int64_t size_min, std::int64_t size_max);

  const Options options_;
  Rng rng_;
  std::vector<Channel> channels_;
  std::uint64_t made_ = 0;
  Id persons_ = 0;
  Id auctions_ = 0;
  Timestamp last_bid_time_ = kNoTimestamp;
  std::unordered_set<std::int64_t> prices_at_last_bid_time_;
  // By time of arrival. It holds a tenth of the events of at most three seconds.
  std::multimap<Timestamp, Event> in_transit_;
};

}  // namespace weir::nexmark
