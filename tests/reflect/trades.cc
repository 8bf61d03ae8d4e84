// Compiled twice: with WEIR_JSON as trades_by_macro, and with weir::reflect as trades_by_reflection.
// It sums the prices of each symbol, or, given the argument `formats`, prints the other forms of its
// types.
#include <weir/main.h>
#include <weir/state/json_serde.h>
#include <weir/state/schemas/described_avro.h>
#include <weir/state/schemas/json_schema_serde.h>

#include <fmt/format.h>

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace shop {

enum class Side : std::uint8_t { kBuy, kSell };
enum class Tier : std::uint8_t { kBasic, kGold };
enum class Rating : std::uint8_t { kGood, kBad };
NLOHMANN_JSON_SERIALIZE_ENUM(Rating, {{Rating::kGood, "+"}, {Rating::kBad, "-"}})

struct Venue {
  std::string code;
  std::vector<Side> sides;
};

// Its enum is a number in both programs.
struct Account {
  Tier tier = Tier::kBasic;
};
WEIR_JSON(Account, tier)

struct Numbered {
  std::int32_t number = 0;
};

#ifdef __cpp_impl_reflection
// clang-format off
struct [[=weir::json]] Trade {
  std::string symbol;
  Side side = Side::kBuy;
  Venue venue;
  [[=weir::json_name("Price (EUR)")]] weir::Decimal<2> price;
};
struct [[=weir::json]] Order : Numbered {
  std::optional<Side> side;
  std::map<std::string, Venue> venues;
  std::vector<Order> parts;
};
struct [[=weir::json]] Others {
  Account account;
  Rating rating = Rating::kGood;
  std::byte flags{};
};
// clang-format on

// A nested struct keeps its binary format where it stands alone.
static_assert(weir::Serde<Venue>::kName != weir::JsonSerde<Venue>::kName);
#else
BOOST_DESCRIBE_ENUM(Side, kBuy, kSell)
BOOST_DESCRIBE_STRUCT(Venue, (), (code, sides))
BOOST_DESCRIBE_STRUCT(Numbered, (), (number))

struct Trade {
  std::string symbol;
  Side side = Side::kBuy;
  Venue venue;
  weir::Decimal<2> price;
};
WEIR_JSON(Trade, symbol, side, venue, price)
WEIR_JSON_NAME(Trade, price, "Price (EUR)")

struct Order : Numbered {
  std::optional<Side> side;
  std::map<std::string, Venue> venues;
  std::vector<Order> parts;
};
BOOST_DESCRIBE_STRUCT(Order, (Numbered), (side, venues, parts))

struct Others {
  Account account;
  Rating rating = Rating::kGood;
  std::byte flags{};
};
WEIR_JSON(Others, account, rating, flags)
#endif

static_assert(weir::Serde<Trade>::keeps_values());

}  // namespace shop

#ifndef __cpp_impl_reflection
template <>
struct weir::Serde<shop::Order> : weir::JsonSerde<shop::Order> {};
#endif

namespace {

template <class T>
std::string bytes_of(const T& value) {
  std::string bytes;
  weir::Serde<T>::write(value, bytes);
  return bytes;
}

void print_formats() {
  using shop::Order, shop::Others, shop::Side, shop::Trade;
  const Order order{{7}, Side::kSell, {{"a", {"XETR", {Side::kBuy}}}}, {Order{}}};
  const Others others{{shop::Tier::kGold}, shop::Rating::kBad, std::byte{3}};
  std::string avro;
  WEIR_ASSERT(weir::avro::encode(order, avro).ok());
  const nlohmann::json formats = {
      {"order", bytes_of(order)},
      {"others", bytes_of(others)},
      {"document", Trade{"ACME", Side::kSell, {"XETR", {}}, weir::Decimal<2>::from_unscaled(150)}},
      {"layouts", {weir::Serde<Trade>::type_layout(), weir::Serde<Order>::type_layout()}},
      {"json_schema", weir::JsonSchemaSerde<Order>::schema()},
      {"avro_layout", weir::avro::StoredSerde<Order>::type_layout()},
      {"avro", std::vector<std::uint8_t>(avro.begin(), avro.end())}};
  fmt::print("{}\n", formats.dump());
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 2 && std::string_view(argv[1]) == "formats") {
    print_formats();
    return 0;
  }
  weir::StreamBuilder builder;
  builder.from(weir::Topic<std::string, shop::Trade>{"trades"})
      .group_by(&shop::Trade::symbol)
      .reduce("sums",
              [](const shop::Trade& total, const shop::Trade& trade) {
                return shop::Trade{trade.symbol, trade.side, trade.venue,
                                   total.price + trade.price};
              })
      .to("totals");
  return weir::run_main(argc, argv, std::move(builder).build(), {.application_id = "shop"});
}
