#include "apps/samples/nexmark/generator.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

namespace weir::nexmark {
namespace {

// 2025-06-30T23:59:55Z, so that even a short run has two days.
constexpr Timestamp kFirstTime = 1'751'327'995'000;
constexpr std::int64_t kDelayMsMax = 3000;
static_assert(std::chrono::milliseconds(kDelayMsMax) < kDisorderMax);

// A round is one person, three auctions and 46 bids.
constexpr std::uint64_t kRoundEvents = 50;
constexpr std::uint64_t kRoundAuctions = 3;
constexpr Id kFirstId = 1000;
constexpr Id kHotPeriod = 100;
constexpr Id kActivePersons = 1000;
constexpr Id kOpenAuctions = 100;
constexpr Id kIdsAhead = 10;  // an event can name a person or an auction that does not exist yet
constexpr std::size_t kSmallChannels = 10'000;

constexpr auto kLargeChannels =
    std::to_array<std::string_view>({"Apple", "Baidu", "Facebook", "Google"});
constexpr auto kGivenNames = std::to_array<std::string_view>(
    {"Ada", "Bruno", "Chen", "Dana", "Emeka", "Farah", "Gustav", "Hana", "Ines", "Jorge"});
constexpr auto kFamilyNames = std::to_array<std::string_view>(
    {"Alvarez", "Brandt", "Clarke", "Dubois", "Ito", "Kowalski", "Nguyen", "Okafor", "Rossi"});
constexpr auto kPlaces =
    std::to_array<std::pair<std::string_view, std::string_view>>({{"Tucson", "AZ"},
                                                                  {"Sacramento", "CA"},
                                                                  {"Pocatello", "ID"},
                                                                  {"Eugene", "OR"},
                                                                  {"Spokane", "WA"},
                                                                  {"Laramie", "WY"}});

template <class T, std::size_t Size>
const T& pick_one(Rng& rng, const std::array<T, Size>& choices) {
  return choices[rng.below(Size)];
}

void append_random(Rng& rng, std::string& text, std::int64_t size, char first, char last) {
  for (std::int64_t i = 0; i < size; ++i) {
    text += static_cast<char>(rng.between(first, last));
  }
}

}  // namespace

Generator::Generator(const Options& options) : options_(options), rng_(options.seed) {
  for (std::size_t i = 0; i < kLargeChannels.size() + kSmallChannels; ++i) {
    const bool is_large = i < kLargeChannels.size();
    std::string url = "https://www.example.com/";
    for (int level = 0; level < 3; ++level) {
      url.append(letters(3, 5)).append("/");
    }
    url += "item.htm?query=1";
    if (!is_large && rng_.chance(9, 10)) {
      url += fmt::format("&channel_id={}", rng_.below(1'000'000));
    }
    channels_.push_back(
        {is_large ? std::string(kLargeChannels[i]) : fmt::format("channel-{}", i), std::move(url)});
  }
}

std::optional<Event> Generator::next() {
  while (made_ < options_.events &&
         (in_transit_.empty() || in_transit_.begin()->first > time_of(made_))) {
    const Timestamp time = time_of(made_);
    if (std::optional<Event> event = make_event(time)) {
      const std::int64_t delay = rng_.chance(1, 10) ? rng_.between(1, kDelayMsMax) : 0;
      in_transit_.emplace(time + delay, std::move(*event));
    }
  }
  if (in_transit_.empty()) {
    return std::nullopt;
  }
  return std::move(in_transit_.extract(in_transit_.begin()).mapped());
}

Timestamp Generator::time_of(std::uint64_t number) const {
  return kFirstTime + static_cast<Timestamp>(static_cast<double>(number) * 1000 / options_.rate);
}

std::optional<Event> Generator::make_event(Timestamp time) {
  const std::uint64_t place = made_++ % kRoundEvents;
  if (place == 0) {
    return make_person(time);
  }
  if (place <= kRoundAuctions) {
    return make_auction(time);
  }
  if (options_.omits_bids) {
    return std::nullopt;
  }
  return make_bid(time);
}

Person Generator::make_person(Timestamp time) {
  Person person;
  person.id = kFirstId + persons_++;
  person.name.append(pick_one(rng_, kGivenNames)).append(" ");
  person.name.append(pick_one(rng_, kFamilyNames));
  person.email_address = letters(4, 9).append("@example.com");
  append_random(rng_, person.credit_card, 16, '0', '9');
  const auto& [city, state] = pick_one(rng_, kPlaces);
  person.city = city;
  person.state = state;
  person.date_time = time;
  person.extra = letters(110, 170);
  return person;
}

Auction Generator::make_auction(Timestamp time) {
  // On average, an auction is open until kOpenAuctions more have started.
  constexpr std::uint64_t kEventsWhileOpen = kOpenAuctions * kRoundEvents / kRoundAuctions;
  const std::int64_t initial_bid = pick_price();
  return {.id = kFirstId + auctions_++,
          .item_name = letters(3, 20),
          .description = letters(3, 100),
          .initial_bid = initial_bid,
          .reserve = initial_bid + pick_price(),
          .date_time = time,
          .expires = 1 + time_of(made_ + rng_.below(2 * kEventsWhileOpen)),
          .seller = pick_person(0),
          .category = rng_.between(10, 14),
          .extra = letters(310, 470)};
}

Bid Generator::make_bid(Timestamp time) {
  const Channel& channel =
      channels_[rng_.chance(1, 2) ? rng_.below(kLargeChannels.size())
                                  : kLargeChannels.size() + rng_.below(kSmallChannels)];
  return {.auction = pick_auction(),
          .bidder = pick_person(1),
          .price = pick_bid_price(time),
          .channel = channel.name,
          .url = channel.url,
          .date_time = time,
          .extra = letters(25, 39)};
}

Id Generator::pick_person(Id hot_offset) {
  const Id latest = persons_ - 1;
  if (rng_.chance(3, 4)) {
    return kFirstId + (latest / kHotPeriod * kHotPeriod) + hot_offset;
  }
  return kFirstId + rng_.between(std::max<Id>(persons_ - kActivePersons, 0), latest + kIdsAhead);
}

Id Generator::pick_auction() {
  const Id latest = auctions_ - 1;
  if (rng_.chance(1, 2)) {
    return kFirstId + (latest / kHotPeriod * kHotPeriod);
  }
  return kFirstId + rng_.between(std::max<Id>(latest - kOpenAuctions, 0), latest + kIdsAhead);
}

// From one to a million dollars, uniform in the logarithm.
std::int64_t Generator::pick_price() {
  return std::llround(std::pow(10.0, 2 + (6 * rng_.unit())));
}

// No two bids have both the same price and the same time, so every ranking has one right answer.
std::int64_t Generator::pick_bid_price(Timestamp time) {
  if (std::exchange(last_bid_time_, time) != time) {
    prices_at_last_bid_time_.clear();
  }
  std::int64_t price = pick_price();
  while (!prices_at_last_bid_time_.insert(price).second) {
    ++price;
  }
  return price;
}

std::string Generator::letters(std::int64_t size_min, std::int64_t size_max) {
  std::string text;
  append_random(rng_, text, rng_.between(size_min, size_max), 'a', 'z');
  return text;
}

}  // namespace weir::nexmark
