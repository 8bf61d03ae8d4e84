#include <weir/state/table_memory.h>

#include <cstdint>
#include <new>
#include <sys/mman.h>
#include <unistd.h>

namespace weir::state::internal {
namespace {

constexpr std::align_val_t kLine{64};

// The end of a table gets small pages. A huge page would be resident as a whole, and take up to
// twice the memory that the budget counts.
std::size_t whole_pages(std::size_t bytes) {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  return (bytes + page - 1) / page * page;
}

}  // namespace

// Not from the heap: its header before an aligned block would touch, and take, a huge page more.
void* allocate_table_memory(std::size_t bytes) {
  if (bytes < kHugePageBytes) {
    return ::operator new(bytes, kLine);
  }
  const std::size_t size = whole_pages(bytes);
  void* const mapped = ::mmap(nullptr, size + kHugePageBytes, PROT_READ | PROT_WRITE,
                              MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (mapped == MAP_FAILED) {
    throw std::bad_alloc();
  }
  char* const begin = static_cast<char*>(mapped);
  const std::size_t before =
      (kHugePageBytes - reinterpret_cast<std::uintptr_t>(begin)) % kHugePageBytes;
  if (before != 0) {
    ::munmap(begin, before);
  }
  ::munmap(begin + before + size, kHugePageBytes - before);
#ifdef MADV_HUGEPAGE
  ::madvise(begin + before, size, MADV_HUGEPAGE);  // advice: else small pages do
#endif
  return begin + before;
}

void free_table_memory(void* memory, std::size_t bytes) noexcept {
  if (bytes < kHugePageBytes) {
    ::operator delete(memory, kLine);
  } else {
    ::munmap(memory, whole_pages(bytes));
  }
}

}  // namespace weir::state::internal
