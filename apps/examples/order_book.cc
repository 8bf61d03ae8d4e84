// Keeps order books inside a larger program. Each input line is `SYMBOL bid|ask PRICE SIZE`, where
// a size of 0 removes the level. An argument names a data directory; otherwise it runs in memory.
#include <weir/main/start.h>

#include <iostream>

using Text = std::string;
using Price = weir::Decimal<4>;
struct Level {
  bool is_bid = false;
  Price price;
  std::int64_t size = 0;
};
using Best = std::pair<Price, Price>;  // bid and ask; 0 if that side is empty

constexpr weir::Topic<Text, Level> kFeed{"feed"};
constexpr weir::Topic<Text, Best> kQuotes{"quotes"};
constexpr weir::MapState<Price, std::int64_t> kBids{"bids"}, kAsks{"asks"};

void update(const weir::Record<Text, Level>& level, weir::KeyedContext<Text, Best, Best>& book) {
  const auto side = book.store(level.value.is_bid ? kBids : kAsks);
  if (level.value.size == 0) {
    side.erase(level.value.price);
  } else {
    side.put(level.value.price, level.value.size);
  }
  const auto bid = book.store(kBids).last();
  const auto ask = book.store(kAsks).first();
  const Best best(bid ? bid->first : 0, ask ? ask->first : 0);
  if (std::exchange(book.state(), best) != best) {
    book.forward(best);
  }
}

weir::Status run(const Text& data) {
  weir::StreamBuilder builder;
  builder.from(kFeed).group_by_key().process<Best, Best>("best", update, kBids, kAsks).to(kQuotes);
  WEIR_TRY_ASSIGN(auto app, weir::start(std::move(builder), {"book", data}));
  WEIR_TRY(app.receive(kQuotes, [](const auto& quote) {
    std::cout << quote.key << ' ' << quote.value.first << ' ' << quote.value.second << '\n';
  }));
  Text symbol, side, price;
  for (std::int64_t size = 0; std::cin >> symbol >> side >> price >> size;) {
    WEIR_TRY_ASSIGN(const Price exact, Price::parse(price));
    WEIR_TRY(app.send(kFeed, symbol, {side == "bid", exact, size}));
  }
  WEIR_TRY(app.drain());
  return std::cin.eof() ? app.close() : weir::Error(weir::Errc::kInvalidRecord, "invalid size");
}

int main(int argc, char** argv) {
  const weir::Status done = run(argc > 1 ? argv[1] : "");
  std::cerr << (done.ok() ? "" : done.error().message() + "\n");
  return done.ok() ? 0 : 1;
}
