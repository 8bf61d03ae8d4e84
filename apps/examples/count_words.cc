#include <weir/weir.h>

#include <iostream>
#include <iterator>
#include <sstream>

constexpr weir::Topic<std::string, std::string> kLines{"lines"};
constexpr weir::Topic<std::string, std::int64_t> kWordCounts{"word-counts"};
constexpr weir::KvStore<std::string, std::int64_t> kCounts{"counts"};

weir::Status count_words() {
  weir::StreamBuilder builder;
  builder.from(kLines)
      .flat_map_values([](const std::string& line) {
        std::istringstream words(line);
        return std::vector<std::string>(std::istream_iterator<std::string>(words), {});
      })
      .group_by([](const std::string& word) { return word; })
      .count(kCounts)
      .to_stream()
      .to(kWordCounts);

  WEIR_TRY_ASSIGN(const auto log, weir::log::EmbeddedLog::open("weir-data"));
  const weir::AppOptions options{.application_id = "my-count", .state_dir = log->state_directory()};
  WEIR_TRY(weir::run_until_signal(std::move(builder).build(), options, *log));
  return log->close();
}

int main() {
  const weir::Status done = count_words();
  std::cerr << (done.ok() ? "" : done.error().message() + "\n");
  return done.ok() ? 0 : 1;
}
