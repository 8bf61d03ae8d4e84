#include "apps/samples/word_count/text_feeder.h"

#include "apps/lib/cli/output.h"
#include "apps/lib/input/text/text_decoder.h"

#include <weir/runtime/internal/word_mask.h>

#include <fmt/format.h>

namespace weir::word_count {
namespace {

constexpr std::size_t kCharacterBytesMax = 4;

}  // namespace

Result<std::unique_ptr<cli::Feeder>> TextFeeder::open(const std::string& path,
                                                      const std::string& encoding) {
  WEIR_TRY_ASSIGN(std::unique_ptr<cli::InputFile> file, cli::InputFile::open(path, "text file"));
  return std::unique_ptr<cli::Feeder>(std::make_unique<TextFeeder>(std::move(file), encoding));
}

Status TextFeeder::run(log::Producer& producer, const std::string& topic) {
  if (file_->can_rewind()) {
    WEIR_TRY(read_all());
    WEIR_TRY(file_->rewind());
  }
  producer_ = &producer;
  topic_ = topic;
  const Status read = read_all();
  Status flushed = producer.flush();
  if (read.ok() && !file_->at_end() && (file_->can_rewind() || !line_.empty())) {
    cli::say("word_count: stopped after line {} of {}; the rest was not sent\n", lines_,
             file_->name());
  }
  if (read.ok() || !flushed.ok() || bytes_ == 0) {
    return read.ok() ? flushed : read;
  }
  return Error(read.error().code(),
               fmt::format("{}; the first {} bytes of the UTF-8 text (through line {}) were "
                           "already sent; omit them when you send it again",
                           read.error().message(), bytes_, lines_));
}

Status TextFeeder::read_all() {
  line_.clear();
  lines_ = 0;
  bytes_ = 0;
  at_start_ = true;
  cli::TextDecoder decoder(encoding_);
  for (;;) {
    WEIR_TRY_ASSIGN(const std::string_view chunk, file_->read());
    Result<std::string_view> text = decoder.decode(chunk);
    if (!text.ok()) {
      return std::move(text).error().with_context(file_->name());
    }
    WEIR_TRY(take(*text));
    if (chunk.empty()) {
      return file_->at_end() && !line_.empty() ? send(line_) : Status();
    }
  }
}

Status TextFeeder::take(std::string_view chunk) {
  while (!chunk.empty()) {
    const std::size_t end = chunk.find('\n');
    line_.append(chunk.substr(0, end));
    if (at_start_ && line_.size() < cli::kByteOrderMark.size() && end == std::string_view::npos) {
      return {};
    }
    if (at_start_ && line_.starts_with(cli::kByteOrderMark)) {
      line_.erase(0, cli::kByteOrderMark.size());
      bytes_ += cli::kByteOrderMark.size();
    }
    at_start_ = false;
    while (line_.size() > kLineBytesMax + kCharacterBytesMax) {
      WEIR_TRY(send_long_part());
    }
    if (end == std::string_view::npos) {
      return {};
    }
    WEIR_TRY(send(line_));
    ++lines_;
    bytes_ += line_.size() + 1;
    line_.clear();
    chunk.remove_prefix(end + 1);
  }
  return {};
}

// Sends the beginning of a long line, up to the last border between words that fits.
Status TextFeeder::send_long_part() {
  std::size_t cut = kLineBytesMax;
  const std::string mask = internal::word_mask(line_);
  const auto splits_word_or_character = [&](std::size_t at) {
    return mask[at] != 0 ? mask[at - 1] != 0
                         : (static_cast<unsigned char>(line_[at]) & 0xC0U) == 0x80U;
  };
  while (cut > 0 && splits_word_or_character(cut)) {
    --cut;
  }
  if (cut == 0) {
    return check_words(line_);
  }
  WEIR_TRY(send(std::string_view(line_).substr(0, cut)));
  bytes_ += cut;
  line_.erase(0, cut);
  return {};
}

Status TextFeeder::check_words(std::string_view line) const {
  std::size_t run = 0;
  for (const char byte : internal::word_mask(line)) {
    run = byte != 0 ? run + 1 : 0;
    if (run > kWordBytesMax) {
      return Error(Errc::kRecordTooLarge,
                   fmt::format("{}: line {} has a word of more than {} bytes, the longest word "
                               "that can be counted; split or remove it",
                               file_->name(), lines_ + 1, kWordBytesMax));
    }
  }
  return {};
}

Status TextFeeder::send(std::string_view line) {
  if (line.size() > kWordBytesMax) {
    WEIR_TRY(check_words(line));
  }
  if (producer_ == nullptr) {
    return {};
  }
  log::ProducerRecord record;
  record.topic = topic_;
  record.value = line;
  return producer_->send(record);
}

}  // namespace weir::word_count
