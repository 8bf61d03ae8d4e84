#include "apps/lib/main/row_decoder.h"

#include <weir/runtime/murmur2.h>
#include <weir/state/internal/packed_row.h>
#include <weir/state/internal/type_layout.h>
#include <weir/state/json_shape.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

namespace weir::main_program {
namespace {

bool needs_probe(const internal::UserTopic& topic) {
  return topic.value_layout != "string" || topic.has_payload_time || topic.has_own_time_function;
}

bool has_converted_part(const state::TypeLayout& type) {
  // `version` also holds the arguments of a type that is nested too deeply to tell.
  return type.is("any", 0) || type.version.find('<') != std::string_view::npos ||
         std::ranges::any_of(type.arguments, has_converted_part);
}

// Whether it is JSON without a member that the program converts.
bool is_described(std::string_view layout) {
  const state::TypeLayout type = state::take_layout(layout);
  return type.is("json", 1) && !has_converted_part(type);
}

void set_time(InputLine& line, Result<internal::ExactTime> time) {
  if (time.ok()) {
    line.time = *time;
  } else {
    line.time_error = std::move(time).error();
  }
}

}  // namespace

class RowDecoder::Batch final : public cli::BatchDecoder {
 public:
  Batch(const RowDecoder& owner, Take take)
      : owner_(owner),
        topic_(owner.options_.topic),
        take_(std::move(take)),
        probe_(owner.probes_in_turn_ ? nullptr : owner.probe_),
        row_(topic_.row_type.shape != nullptr && owner.is_described_ ? topic_.row_type.create()
                                                                     : nullptr,
             topic_.row_type.destroy) {}

  void clear() override {
    lines_.clear();
    bytes_.clear();
    delivered_ = delivered_bytes_ = 0;
  }

  void add(const Result<std::string_view>& value, std::uint64_t number) override {
    InputLine& line = lines_.emplace_back();
    line.line = number;
    if (!value.ok()) {
      line.problem = value.error();
    } else if (!add_key(line, *value)) {
      return;
    } else if (row_ != nullptr && (topic_.has_packed_rows || !owner_.probes_in_turn_)) {
      line.time_error = internal::read_shaped_json(*value, *topic_.row_type.shape, row_.get());
      line.time_error.ok() ? add_row(line) : add_text(line);
    } else {
      if (probe_) {
        set_time(line, probe_({line.key, *value, Offset(0), 0, {}}, owner_.partition_,
                              &owner_.options_.serdes));
      }
      add_text(line);
    }
  }

  bool add_plain(std::string_view json, std::uint64_t number) override {
    if (row_ == nullptr || !internal::read_plain_json(json, *topic_.row_type.shape, row_.get())) {
      return false;
    }
    InputLine& line = lines_.emplace_back();
    line.line = number;
    if (add_key(line, json)) {
      add_row(line);
    }
    return true;
  }

  // `bytes_` has moved as it grew, so until now only the sizes of keys and values were valid.
  Status deliver(std::uint64_t end_line) override {
    const auto next_bytes = [this](std::size_t size) {
      return ByteView(bytes_.data() + std::exchange(delivered_bytes_, delivered_bytes_ + size),
                      size);
    };
    const std::size_t first = delivered_;
    for (; delivered_ < lines_.size() && lines_[delivered_].line < end_line; ++delivered_) {
      if (InputLine& line = lines_[delivered_]; line.problem.ok()) {
        line.key = line.key.is_null() ? line.key : next_bytes(line.key.size());
        line.value = next_bytes(line.value.size());
      }
    }
    return take_(std::span(lines_).subspan(first, delivered_ - first));
  }

 private:
  bool add_key(InputLine& line, std::string_view text) {
    line.value = text;
    if (!owner_.options_.source.key_member.empty() && owner_.read_key(line, key_)) {
      bytes_ += line.key.view_or_empty();
    }
    return line.problem.ok();
  }
  void add_text(const InputLine& line) { bytes_ += line.value; }

  void add_row(InputLine& line) {
    if (topic_.row_time.is_member) {
      try {
        line.time = topic_.row_time.time_of(nullptr, row_.get(), no_context_);
      } catch (...) {
        line.time_error = internal::current_function_error();
      }
    }
    if (!topic_.has_packed_rows) {
      add_text(line);
      return;
    }
    const std::size_t begin = bytes_.size();
    internal::pack_row(*topic_.row_type.shape, row_.get(), bytes_);
    line.value = {bytes_.data() + begin, bytes_.size() - begin};
    key_.clear();
    if (const auto& [key_of, partitions] = owner_.options_.partitioning;
        key_of && key_of(row_.get(), key_)) {
      line.partition = static_cast<std::uint32_t>(partition_for_key(key_, partitions).value());
    }
  }

  const RowDecoder& owner_;
  const internal::UserTopic& topic_;
  const Take take_;
  const internal::RecordProbe probe_;
  const std::unique_ptr<void, void (*)(void*)> row_;  // null unless Weir alone reads the type
  const RecordContext no_context_{};
  std::vector<InputLine> lines_;
  std::string bytes_;  // the key and the value of each line without a problem
  std::string key_;
  std::size_t delivered_ = 0;
  std::size_t delivered_bytes_ = 0;
};

RowDecoder::RowDecoder(const Options& options)
    : options_(options),
      partition_{{options.source.file.topic, PartitionId(0)}},
      is_described_(options.topic.has_packed_rows || is_described(options.topic.value_layout)),
      has_own_key_(options.source.has_own_key()),
      probe_(needs_probe(options.topic) ? options.topic.probe : nullptr),
      probes_in_turn_(options.topic.has_own_time_function || has_own_key_ ||
                      (!is_described_ && options.threads == 1)) {}

cli::Decoding RowDecoder::decoding(Take take) const {
  const std::size_t decoders = is_described_ || probes_in_turn_ ? SIZE_MAX : options_.threads;
  return {[this, kept = std::move(take)] { return std::make_unique<Batch>(*this, kept); },
          probe_ ? decoders : 1};
}

bool RowDecoder::read_key(InputLine& line, std::string& key) const {
  Result<std::optional<std::string>> read = options_.source.file.key_of(line.value);
  if (!read.ok()) {
    line.problem = std::move(read).error();
  } else if (std::optional<std::string>& bytes = *read) {
    key = std::move(*bytes);
    line.key = ByteView(key);
  }
  return line.problem.ok();
}

void RowDecoder::finish(InputLine& line, Offset offset, Timestamp timestamp) {
  if ((!has_own_key_ || read_key(line, key_)) && probes_in_turn_ && probe_ &&
      line.time_error.ok()) {
    set_time(line,
             probe_({line.key, line.value, offset, timestamp, {}}, partition_, &options_.serdes));
  }
}

}  // namespace weir::main_program
