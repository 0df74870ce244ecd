// jemalloc's options, which it reads before main().
//
// slab_sizes: by default the slabs of the classes 64, 128, 256, 512, 1024 and 4096 are single pages. Each slab has a
// descriptor of 128 bytes that is never returned: 3 percent of what was the most memory ever in use. Slabs of some 60 KB
// (or of 512 blocks, the most that a slab can have) make that 0.2 percent, and are cheaper to fill. The option counts in
// jemalloc's pages, whose size depends on the system. With pages of 4 KB, each slab is a whole number of blocks.
//
// cache_oblivious: by default a block of four pages or more begins at a random offset and takes one more page. That adds
// up to a quarter to its resident memory, which used_memory does not count. Redis builds its own jemalloc without this.
#if HOLDFAST_JEMALLOC_PAGE == 4096
#define HOLDFAST_SLAB_SIZES                                                                                          \
  "slab_sizes:16-16:2|32-32:4|48-48:6|64-64:8|80-80:10|96-96:12|112-112:14|128-128:16|160-160:15|192-192:15|"        \
  "224-224:14|256-256:16|320-320:15|384-384:15|448-448:14|512-512:16|640-640:15|768-768:15|896-896:14|1024-1024:16|" \
  "2560-2560:15|3072-3072:15|3584-3584:14|4096-4096:16"
#elif HOLDFAST_JEMALLOC_PAGE <= 16384
#define HOLDFAST_SLAB_SIZES "slab_sizes:1-4096:4"
#else
#define HOLDFAST_SLAB_SIZES "slab_sizes:1-4096:1"
#endif

extern "C" {
extern const char* malloc_conf;
#ifdef HOLDFAST_JEMALLOC_UNPADDED_BY_OPTION
const char* malloc_conf = HOLDFAST_SLAB_SIZES ",cache_oblivious:false";
#else
const char* malloc_conf = HOLDFAST_SLAB_SIZES;
#endif
}

#ifdef HOLDFAST_JEMALLOC_UNPADDED_BY_VARIABLE
// Version 5.3.0 has the option, but its parser rejects the name. Only the static library lets a program set the variable.
extern "C" bool je_opt_cache_oblivious;

namespace {

void turn_padding_off() { je_opt_cache_oblivious = false; }

// jemalloc reads it at the first allocation, which the constructors of shared libraries make. This runs before them.
[[gnu::used, gnu::section(".preinit_array")]] void (*const kBeforeFirstAllocation)() = turn_padding_off;

}  // namespace
#endif
