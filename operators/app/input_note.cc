#include "operators/app/input_note.h"

#include <fmt/format.h>

#include <sstream>

namespace weir::internal {

InputNote InputNote::decode(const std::string& text) {
  InputNote note;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields(line);
    std::string kind;
    std::string topic;
    std::string id_text;
    fields >> kind >> topic >> id_text;
    const Result<Uuid> id = Uuid::parse(id_text);
    if (std::uint64_t generation = 0; id.ok() && kind == "changelog" && fields >> generation) {
      note.changelogs[topic] = {generation, *id};
    } else if (std::string group; id.ok() && kind == "input" && fields >> group) {
      Input& input = note.inputs[{group, topic}];
      input.id = *id;
      for (std::int64_t first = 0, read = 0, horizon = 0, stale_rows = 0;
           fields >> first >> read >> horizon >> stale_rows;) {
        input.partitions.push_back({Offset(first), Offset(read), Offset(horizon), stale_rows});
      }
    }
  }
  return note;
}

std::string InputNote::encode() const {
  std::string text = "version 1\n";
  for (const auto& [names, input] : inputs) {
    text += fmt::format("input {} {} {}", names.second, input.id.to_string(), names.first);
    for (const Partition& partition : input.partitions) {
      text += fmt::format(" {} {} {} {}", partition.first.value(), partition.read.value(),
                          partition.horizon.value(), partition.stale_rows);
    }
    text += '\n';
  }
  for (const auto& [topic, changelog] : changelogs) {
    text +=
        fmt::format("changelog {} {} {}\n", topic, changelog.id.to_string(), changelog.generation);
  }
  return text;
}

}  // namespace weir::internal
