#pragma once

#include "apps/lib/cli/options.h"
#include "apps/samples/nexmark/generator.h"

#include <cstdint>
#include <optional>
#include <string>

namespace weir::nexmark {

struct GenerateOptions {
  Generator::Options events;
  std::int32_t partitions = 4;
  std::uint64_t skip = 0;
  std::optional<std::uint64_t> limit;
  std::string json_dir;  // empty: no files
};

// Writes the events and the side input to their topics, and optionally to JSON Lines files.
// Errors: kInvalidArgument unless the topics hold exactly the events to skip; kIo; the log's.
Status generate(const cli::CommonOptions& common, const GenerateOptions& options);

}  // namespace weir::nexmark
