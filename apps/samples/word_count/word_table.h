#pragma once

#include "apps/samples/common/result_view.h"

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace weir::word_count {

// The latest count of each word: count, tab, word; by count descending, then bytes ascending.
class WordTable : public cli::ResultTable {
 public:
  Status load(const std::string& key, ByteView stored) override;
  Status update(const std::string& key, ByteView output) override;
  std::string top_text() const override;

 private:
  struct Row {
    std::int64_t count = 0;
    std::string word;
  };

  void clear_top() override;
  void put(const std::string& word, std::int64_t count);
  std::vector<Row> top_rows() const;
  std::string line(const std::string& word, std::int64_t count) const;

  // Includes the top rows. Counts only grow, so a word that was dropped returns with an update.
  std::unordered_map<std::string, std::int64_t> candidates_;
  std::optional<Row> last_kept_;  // when the candidates were last reduced
};

}  // namespace weir::word_count
