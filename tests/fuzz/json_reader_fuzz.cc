#include "tests/fuzz/fuzz.h"

#include <weir/runtime/assert.h>
#include <weir/state/json_serde.h>

// Any bytes as a described type. What it accepts is JSON to nlohmann::json too, and is written the
// same after a second reading.
namespace {

enum class Side { kBuy, kSell };
BOOST_DESCRIBE_ENUM(Side, kBuy, kSell)

struct Trade {
  std::int16_t id = 0;
  std::optional<float> price;
  std::optional<Side> side;
  std::optional<std::chrono::system_clock::time_point> at;
  std::optional<std::map<std::string, std::tuple<bool, std::uint64_t>>> fees;
  std::optional<std::map<int, nlohmann::json>> notes;
  std::vector<Trade> legs;
};
BOOST_DESCRIBE_STRUCT(Trade, (), (id, price, side, at, fees, notes, legs))

std::string written(const Trade& trade) {
  std::string out;
  weir::JsonSerde<Trade>::write(trade, out);
  return out;
}

}  // namespace

std::size_t weir::fuzz::allocation_max(std::size_t input) {
  return small_allocation_max(input);
}

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer requires this name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string bytes(data, data + size);
  if (const weir::Result<Trade> trade = weir::JsonSerde<Trade>::read(bytes); trade.ok()) {
    WEIR_ASSERT(nlohmann::json::accept(bytes));
    const std::string again = written(*trade);
    WEIR_ASSERT(written(weir::JsonSerde<Trade>::read(again).value()) == again);
  }
  return 0;
}
