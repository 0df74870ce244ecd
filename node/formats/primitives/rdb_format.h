// Constants of the RDB file format. See docs/formats/rdb.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::node::rdb {

// The file starts with a magic and the version in decimal digits, nine bytes together. Valkey has a magic of its own
// since it counts versions by itself, which it does from 80 on.
inline constexpr std::string_view kMagic = "REDIS";
inline constexpr std::string_view kValkeyMagic = "VALKEY";
inline constexpr size_t kHeaderBytes = 9;
// How files begin that Valkey 9.2 has compressed as a whole, in its release and before.
inline constexpr std::string_view kCompressedMagic = "VCS";
inline constexpr std::string_view kEarlyCompressedMagic = "VKCS";
inline constexpr int kWriteVersion = 10;        // Redis 7.0 loads it
inline constexpr int kFieldExpiryVersion = 12;  // if a hash field has an expiry
inline constexpr int kProducersVersion = 13;    // if a stream has producer state
inline constexpr int kMinVersion = 1;
inline constexpr int kMaxVersion = 17;
inline constexpr int kMinValkeyVersion = 80;
inline constexpr int kMaxValkeyVersion = 81;
inline constexpr int kFirstVersionWithChecksum = 5;

// One byte opens every record: an opcode, or the type of a key's value.
inline constexpr uint8_t kFirstOpcode = 241;
inline constexpr uint8_t kKeepKey = 241;        // nothing: the next key is not to be evicted
inline constexpr uint8_t kHashTemplate = 242;   // Redis: id, names of fields. Valkey: a command
inline constexpr uint8_t kKeyMetadata = 243;    // Redis: data of modules about the next key. Valkey: a slot import
inline constexpr uint8_t kSlotInfo = 244;       // slot, keys, expires: three lengths (hints)
inline constexpr uint8_t kFunction2 = 245;      // one string: a function library's source
inline constexpr uint8_t kFunctionPreGa = 246;  // release candidates of 7.0 only
inline constexpr uint8_t kModuleAux = 247;
inline constexpr uint8_t kIdle = 248;          // a length: seconds since the key's last use
inline constexpr uint8_t kFreq = 249;          // one byte: LFU counter
inline constexpr uint8_t kAux = 250;           // two strings
inline constexpr uint8_t kResizeDb = 251;      // two lengths: keys, keys with expiry
inline constexpr uint8_t kExpireTimeMs = 252;  // 8 bytes, little-endian, ms since 1970
inline constexpr uint8_t kExpireTime = 253;    // 4 bytes, little-endian, seconds since 1970
inline constexpr uint8_t kSelectDb = 254;      // a length
inline constexpr uint8_t kEof = 255;           // then, from version 5, the 8-byte checksum

// Types of values. Version 10 writes kTypeSet, kTypeHash, kTypeZset2 and those with listpacks and intsets.
inline constexpr uint8_t kTypeString = 0;
inline constexpr uint8_t kTypeList = 1;
inline constexpr uint8_t kTypeSet = 2;
inline constexpr uint8_t kTypeZset = 3;  // scores as text
inline constexpr uint8_t kTypeHash = 4;
inline constexpr uint8_t kTypeZset2 = 5;  // scores as 8 bytes
inline constexpr uint8_t kTypeModule = 6;
inline constexpr uint8_t kTypeModule2 = 7;
inline constexpr uint8_t kTypeHashZipmap = 9;
inline constexpr uint8_t kTypeListZiplist = 10;
inline constexpr uint8_t kTypeSetIntset = 11;
inline constexpr uint8_t kTypeZsetZiplist = 12;
inline constexpr uint8_t kTypeHashZiplist = 13;
inline constexpr uint8_t kTypeQuicklist = 14;
inline constexpr uint8_t kTypeStream = 15;
inline constexpr uint8_t kTypeHashListpack = 16;
inline constexpr uint8_t kTypeZsetListpack = 17;
inline constexpr uint8_t kTypeQuicklist2 = 18;
inline constexpr uint8_t kTypeStream2 = 19;
inline constexpr uint8_t kTypeSetListpack = 20;
inline constexpr uint8_t kTypeStream3 = 21;
inline constexpr uint8_t kTypeHashMetadataPreGa = 22;  // release candidates of 7.4, as the next
inline constexpr uint8_t kTypeHashListpackExPreGa = 23;
inline constexpr uint8_t kTypeHashMetadata = 24;  // fields with expiry
inline constexpr uint8_t kTypeHashListpackEx = 25;
inline constexpr uint8_t kTypeStream4 = 26;
inline constexpr uint8_t kTypeStream5 = 27;
inline constexpr uint8_t kTypeArray = 28;
// Hashes that share the names of their fields: with these in the value (DUMP), and with the id of a template (files).
inline constexpr uint8_t kTypeHashNamedListpack = 29;
inline constexpr uint8_t kTypeHashTemplateListpack = 30;
inline constexpr uint8_t kTypeHashNamed = 31;
inline constexpr uint8_t kTypeHashTemplate = 32;
inline constexpr uint8_t kTypeRoaringBitmap = 33;
inline constexpr uint8_t kTypeSetListpackEx = 34;  // members with expiry
inline constexpr uint8_t kTypeSetMetadata = 35;

// In Valkey's numbering.
inline constexpr uint8_t kFirstValkeyType = 22;
inline constexpr uint8_t kTypeValkeyHash = 22;  // fields with expiry
inline constexpr uint8_t kTypeValkeyPathHash = 23;
inline constexpr uint8_t kTypeValkeySet = 24;  // members with expiry

// Lengths. The top two bits of the first byte choose the form.
inline constexpr uint8_t kLength6Bit = 0;     // 00xxxxxx
inline constexpr uint8_t kLength14Bit = 1;    // 01xxxxxx + 1 byte, big-endian
inline constexpr uint8_t kLengthLong = 2;     // 10000000 + 4 bytes or 10000001 + 8 bytes, big-endian
inline constexpr uint8_t kLengthEncoded = 3;  // 11xxxxxx: a string in the encoding xxxxxx
inline constexpr uint8_t kLength32Bit = 0x80;
inline constexpr uint8_t kLength64Bit = 0x81;

// Encodings of strings.
inline constexpr uint8_t kEncodingInt8 = 0;
inline constexpr uint8_t kEncodingInt16 = 1;  // little-endian, as the next
inline constexpr uint8_t kEncodingInt32 = 2;
inline constexpr uint8_t kEncodingLzf = 3;  // compressed length, full length, compressed bytes

// Texts of up to kMaxIntegerText characters are tried as integers. Texts longer than kMinLzfBytes are tried with LZF,
// which must save more than kLzfGain bytes.
inline constexpr size_t kMaxIntegerText = 11;
inline constexpr size_t kMinLzfBytes = 20;
inline constexpr size_t kLzfGain = 4;
// LZF's best ratio: 3 bytes stand for 264.
inline constexpr uint64_t kMaxLzfRatio = 88;

// Aux fields.
inline constexpr std::string_view kAuxRedisVersion = "redis-ver";
inline constexpr std::string_view kAuxRedisBits = "redis-bits";
inline constexpr std::string_view kAuxCreationTime = "ctime";
inline constexpr std::string_view kAuxUsedMemory = "used-mem";
inline constexpr std::string_view kAuxAofBase = "aof-base";
inline constexpr std::string_view kAuxAofPreamble = "aof-preamble";        // the same, before 7.0
inline constexpr std::string_view kAuxMigrationTask = "cluster-asm-task";  // Redis: a running slot migration, or empty
inline constexpr std::string_view kAuxSlotRecord =
    "slot-record";  // ours, repeated: a command with commas between its arguments
inline constexpr std::string_view kAuxLinkRecord = "holdfast-receipts";
inline constexpr std::string_view kAuxSettings = "holdfast-settings";
inline constexpr std::string_view kAuxSiteState = "holdfast-site";
inline constexpr std::string_view kAuxSiteEntries = "hf-site";  // It is short because it may occur for each key.
inline constexpr std::string_view kAuxReplStreamDb = "repl-stream-db";
inline constexpr std::string_view kAuxReplId = "repl-id";
inline constexpr std::string_view kAuxReplOffset = "repl-offset";
inline constexpr std::string_view kAuxFormerId = "repl-former-id";  // ours: Redis ignores fields that it does not know
inline constexpr std::string_view kAuxFormerOffset = "repl-former-offset";
// Both have the same format. Holdfast avoids Valkey's name, because it cannot always tell a Valkey replica when they close.
inline constexpr std::string_view kAuxOpenSlots = "open-slots";
inline constexpr std::string_view kAuxValkeyOpenSlots = "cluster-slot-states";

}  // namespace holdfast::node::rdb
