#pragma once

#include <weir/operators/topic.h>
#include <weir/state/json_serde.h>

#include <boost/describe/class.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

// The events of an auction site. Prices are in cents, and times in milliseconds since 1970.

namespace weir::nexmark {

using Id = std::int64_t;

struct Person {
  Id id = 0;
  std::string name;
  std::string email_address;
  std::string credit_card;
  std::string city;
  std::string state;
  Timestamp date_time = 0;
  std::string extra;
};
BOOST_DESCRIBE_STRUCT(Person, (),
                      (id, name, email_address, credit_card, city, state, date_time, extra))

struct Auction {
  Id id = 0;
  std::string item_name;
  std::string description;
  std::int64_t initial_bid = 0;
  std::int64_t reserve = 0;
  Timestamp date_time = 0;
  Timestamp expires = 0;
  Id seller = 0;
  Id category = 0;
  std::string extra;
};
BOOST_DESCRIBE_STRUCT(Auction, (),
                      (id, item_name, description, initial_bid, reserve, date_time, expires, seller,
                       category, extra))

struct Bid {
  Id auction = 0;
  Id bidder = 0;
  std::int64_t price = 0;
  std::string channel;
  std::string url;
  Timestamp date_time = 0;
  std::string extra;
};
BOOST_DESCRIBE_STRUCT(Bid, (), (auction, bidder, price, channel, url, date_time, extra))

// Unknown JSON members are ignored, so a query reads a topic as a type with the columns it needs.

struct Offer {
  Id auction = 0;
  Id bidder = 0;
  std::int64_t price = 0;
  Timestamp date_time = 0;
};
BOOST_DESCRIBE_STRUCT(Offer, (), (auction, bidder, price, date_time))

struct OfferWithExtra : Offer {
  std::string extra;
};
BOOST_DESCRIBE_STRUCT(OfferWithExtra, (Offer), (extra))

struct AuctionTerms {
  Id id = 0;
  Id seller = 0;
  Id category = 0;
  Timestamp date_time = 0;
  Timestamp expires = 0;
};
BOOST_DESCRIBE_STRUCT(AuctionTerms, (), (id, seller, category, date_time, expires))

inline constexpr std::string_view kPersons = "nexmark-persons";    // by id
inline constexpr std::string_view kAuctions = "nexmark-auctions";  // by id
inline constexpr std::string_view kBids = "nexmark-bids";          // by auction
inline constexpr Topic<Id, std::string> kSideInput{"nexmark-side-input"};
inline constexpr Id kSideInputRows = 10'000;

// No event arrives later than this.
inline constexpr std::chrono::seconds kDisorderMax{4};

}  // namespace weir::nexmark

namespace weir {
template <>
struct Serde<nexmark::Person> : JsonSerde<nexmark::Person> {};
template <>
struct Serde<nexmark::Auction> : JsonSerde<nexmark::Auction> {};
template <>
struct Serde<nexmark::Bid> : JsonSerde<nexmark::Bid> {};
template <>
struct Serde<nexmark::Offer> : JsonSerde<nexmark::Offer> {};
template <>
struct Serde<nexmark::OfferWithExtra> : JsonSerde<nexmark::OfferWithExtra> {};
template <>
struct Serde<nexmark::AuctionTerms> : JsonSerde<nexmark::AuctionTerms> {};
}  // namespace weir
