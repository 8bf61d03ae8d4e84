// The queries that handle each bid by itself.
#include "apps/samples/nexmark/queries.h"
#include "apps/samples/nexmark/query_support.h"

#include <algorithm>
#include <array>
#include <optional>

namespace weir::nexmark {

struct EuroBid {
  Id auction = 0;
  Id bidder = 0;
  double price = 0;
  Timestamp date_time = 0;
  std::string extra;
};
BOOST_DESCRIBE_STRUCT(EuroBid, (), (auction, bidder, price, date_time, extra))

struct AuctionPrice {
  Id auction = 0;
  std::int64_t price = 0;
};
BOOST_DESCRIBE_STRUCT(AuctionPrice, (), (auction, price))

struct DatedBid : OfferWithExtra {
  std::string day;
  std::string minute;
};
BOOST_DESCRIBE_STRUCT(DatedBid, (OfferWithExtra), (day, minute))

struct LabeledBid : Offer {
  std::string value;
};
BOOST_DESCRIBE_STRUCT(LabeledBid, (Offer), (value))

struct ClassifiedBid : EuroBid {
  std::string time_of_day;
  std::int64_t c_count = 0;
};
BOOST_DESCRIBE_STRUCT(ClassifiedBid, (EuroBid), (time_of_day, c_count))

struct Click {
  Id auction = 0;
  Id bidder = 0;
  std::int64_t price = 0;
  std::string channel;
};
BOOST_DESCRIBE_STRUCT(Click, (), (auction, bidder, price, channel))

struct ChannelClick : Click {
  std::optional<std::string> channel_id;
};
BOOST_DESCRIBE_STRUCT(ChannelClick, (Click), (channel_id))

struct PathClick : Click {
  std::optional<std::string> dir1;
  std::optional<std::string> dir2;
  std::optional<std::string> dir3;
};
BOOST_DESCRIBE_STRUCT(PathClick, (Click), (dir1, dir2, dir3))

}  // namespace weir::nexmark

namespace weir {
template <>
struct Serde<nexmark::EuroBid> : JsonSerde<nexmark::EuroBid> {};
template <>
struct Serde<nexmark::AuctionPrice> : JsonSerde<nexmark::AuctionPrice> {};
template <>
struct Serde<nexmark::DatedBid> : JsonSerde<nexmark::DatedBid> {};
template <>
struct Serde<nexmark::LabeledBid> : JsonSerde<nexmark::LabeledBid> {};
template <>
struct Serde<nexmark::ClassifiedBid> : JsonSerde<nexmark::ClassifiedBid> {};
template <>
struct Serde<nexmark::ChannelClick> : JsonSerde<nexmark::ChannelClick> {};
template <>
struct Serde<nexmark::PathClick> : JsonSerde<nexmark::PathClick> {};
}  // namespace weir

namespace weir::nexmark {
namespace {

double euros(std::int64_t dollars) {
  return static_cast<double>(dollars) * 908 / 1000;
}

EuroBid in_euros(const OfferWithExtra& bid) {
  return {bid.auction, bid.bidder, euros(bid.price), bid.date_time, bid.extra};
}

const char* time_of_day(std::int64_t hour) {
  if (hour >= 8 && hour <= 18) {
    return "dayTime";
  }
  return hour <= 6 || hour >= 20 ? "nightTime" : "otherTime";
}

// Removes the first part of the text and its separator, and returns that part.
std::optional<std::string_view> take_part(std::optional<std::string_view>& text, char separator) {
  if (!text) {
    return std::nullopt;
  }
  const std::size_t end = text->find(separator);
  const std::string_view part = text->substr(0, end);
  text = end == std::string_view::npos ? std::nullopt : std::optional(text->substr(end + 1));
  return part;
}

std::optional<std::string> channel_id_of(const Bid& bid) {
  constexpr auto kKnown = std::to_array<std::string_view>({"apple", "google", "facebook", "baidu"});
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  for (std::size_t id = 0; id < kKnown.size(); ++id) {
    if (std::ranges::equal(bid.channel, kKnown[id], {}, lower)) {
      return std::to_string(id);
    }
  }
  constexpr std::string_view kPrefix = "channel_id=";
  std::optional<std::string_view> rest = bid.url;
  while (const auto parameter = take_part(rest, '&')) {
    if (parameter->starts_with(kPrefix)) {
      return std::string(parameter->substr(kPrefix.size()));
    }
  }
  return std::nullopt;
}

PathClick split_url(const Bid& bid) {
  std::optional<std::string_view> rest = bid.url;
  const auto next = [&rest] { return std::optional<std::string>(take_part(rest, '/')); };
  for (int i = 0; i < 3; ++i) {
    take_part(rest, '/');  // "https:", "" and the host
  }
  return {{bid.auction, bid.bidder, bid.price, bid.channel}, next(), next(), next()};
}

}  // namespace

// SELECT auction, bidder, price, date_time, extra FROM bid
void q0(StreamBuilder& builder, std::string_view output) {
  insert_into(output, from<OfferWithExtra>(builder, kBids));
}

// SELECT auction, bidder, 0.908 * price, date_time, extra FROM bid
void q1(StreamBuilder& builder, std::string_view output) {
  insert_into(output, from<OfferWithExtra>(builder, kBids).map_values(&in_euros));
}

// SELECT auction, price FROM bid WHERE auction % 123 = 0
void q2(StreamBuilder& builder, std::string_view output) {
  const auto rows =
      from<Offer>(builder, kBids)
          .filter([](const Offer& bid) { return bid.auction % 123 == 0; })
          .map_values([](const Offer& bid) { return AuctionPrice{bid.auction, bid.price}; });
  insert_into(output, rows);
}

// SELECT auction, bidder, price, date_time, extra, day(date_time), minute(date_time) FROM bid
void q10(StreamBuilder& builder, std::string_view output) {
  const auto rows = from<OfferWithExtra>(builder, kBids).map_values([](const OfferWithExtra& bid) {
    return DatedBid{bid, day_text(day_of(bid.date_time)), minute_text(bid.date_time)};
  });
  insert_into(output, rows);
}

// SELECT auction, bidder, price, date_time, value FROM bid JOIN side_input ON id = auction % 10000
void q13(StreamBuilder& builder, std::string_view output) {
  const auto rows =
      from<Offer>(builder, kBids)
          .join(
              builder.global_table_from(kSideInput, {"side-input"}),
              [](const Offer& bid) { return bid.auction % kSideInputRows; },
              [](const Offer& bid, const std::string& value) { return LabeledBid{bid, value}; });
  insert_into(output, rows);
}

// SELECT auction, bidder, 0.908 * price, date_time, extra, time_of_day(date_time), count_c(extra)
// FROM bid WHERE 0.908 * price > 1000000 AND 0.908 * price < 50000000
void q14(StreamBuilder& builder, std::string_view output) {
  const auto rows = from<OfferWithExtra>(builder, kBids)
                        .filter([](const OfferWithExtra& bid) {
                          return euros(bid.price) > 1e6 && euros(bid.price) < 50e6;
                        })
                        .map_values([](const OfferWithExtra& bid) {
                          return ClassifiedBid{in_euros(bid), time_of_day(hour_of(bid.date_time)),
                                               std::ranges::count(bid.extra, 'c')};
                        });
  insert_into(output, rows);
}

// SELECT auction, bidder, price, channel, channel_id(channel, url) AS id FROM bid
// WHERE id IS NOT NULL
void q21(StreamBuilder& builder, std::string_view output) {
  const auto rows =
      from<Bid>(builder, kBids)
          .map_values([](const Bid& bid) {
            return ChannelClick{{bid.auction, bid.bidder, bid.price, bid.channel},
                                channel_id_of(bid)};
          })
          .filter([](const ChannelClick& click) { return click.channel_id.has_value(); });
  insert_into(output, rows);
}

// SELECT auction, bidder, price, channel, dir(url, 1), dir(url, 2), dir(url, 3) FROM bid
void q22(StreamBuilder& builder, std::string_view output) {
  insert_into(output, from<Bid>(builder, kBids).map_values(&split_url));
}

}  // namespace weir::nexmark
