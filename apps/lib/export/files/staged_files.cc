#include "apps/lib/export/files/staged_files.h"

namespace weir::exporting {
namespace {

constexpr std::size_t kBufferedBytesMax = 8U << 20U;
constexpr std::size_t kOpenFilesMax = 32;

}  // namespace

std::size_t StagedFiles::add(std::string path) {
  staged_.emplace_back().path = std::move(path);
  return staged_.size() - 1;
}

Status StagedFiles::append(std::size_t index, std::string_view bytes) {
  staged_[index].buffer += bytes;
  buffered_bytes_ += bytes.size();
  return buffered_bytes_ >= kBufferedBytesMax ? write_buffers() : Status();
}

Status StagedFiles::sync() {
  WEIR_TRY(write_buffers());
  for (Staged& staged : staged_) {
    WEIR_TRY(close(staged));
  }
  return {};
}

void StagedFiles::clear() {
  staged_.clear();
  buffered_bytes_ = 0;
  open_files_ = 0;
}

Status StagedFiles::write_buffers() {
  for (Staged& staged : staged_) {
    if (!staged.buffer.empty()) {
      WEIR_TRY(write_buffer(staged));
    }
  }
  buffered_bytes_ = 0;
  return {};
}

Status StagedFiles::write_buffer(Staged& staged) {
  if (staged.file == nullptr) {
    const OpenMode mode = staged.written == 0 ? OpenMode::kCreateTruncate : OpenMode::kReadWrite;
    WEIR_TRY_ASSIGN(staged.file, files_.open(staged.path, mode));
    ++open_files_;
  }
  WEIR_TRY(staged.file->write_at(staged.written, staged.buffer));
  staged.written += staged.buffer.size();
  std::string().swap(staged.buffer);
  return open_files_ >= kOpenFilesMax ? close(staged) : Status();
}

Status StagedFiles::close(Staged& staged) {
  if (staged.file != nullptr) {
    WEIR_TRY(staged.file->sync());
    staged.file.reset();
    --open_files_;
  }
  return {};
}

}  // namespace weir::exporting
