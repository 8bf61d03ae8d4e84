#include "apps/samples/word_count/pipeline.h"

#include <weir/operators/stream_builder.h>
#include <weir/runtime/internal/word_mask.h>
#include <weir/runtime/words.h>

#include <string>

namespace weir::word_count {

Topology count_words(std::string_view input, std::string_view output, Folding folding) {
  StreamBuilder builder;
  builder.from(Topic<std::string, std::string>::named(input))
      .flat_map_values([folding](const std::string& line) {
        return folding == Folding::kAscii ? internal::words_in_ascii_lower_case(line)
                                          : unicode_words(line);
      })
      .group_by([](const std::string& word) { return word; })
      .pre_aggregate()
      .count(KvStore<std::string, std::int64_t>{store_name(folding)})
      .to_stream()
      .to(Topic<std::string, std::int64_t>::named(output));
  return std::move(builder).build();
}

}  // namespace weir::word_count
