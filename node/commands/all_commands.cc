#include "node/commands/all_commands.h"

#include "common/handlers/acl_commands.h"
#include "common/handlers/command_reference.h"
#include "common/handlers/connection_rows.h"

namespace holdfast::node {

// Each adds the commands of one file, which ends with it.
void add_string_commands(CommandTable& table);
void add_string_edit_commands(CommandTable& table);
void add_conditional_delete_commands(CommandTable& table);
void add_bounded_increment_commands(CommandTable& table);
void add_bit_commands(CommandTable& table);
void add_bitfield_commands(CommandTable& table);
void add_hyperloglog_commands(CommandTable& table);
void add_key_commands(CommandTable& table);
void add_database_commands(CommandTable& table);
void add_expiry_commands(CommandTable& table);
void add_dump_commands(CommandTable& table);
void add_migrate_commands(CommandTable& table);
void add_sort_commands(CommandTable& table);
void add_list_commands(CommandTable& table);
void add_list_pop_commands(CommandTable& table);
void add_hash_commands(CommandTable& table);
void add_hash_walk_commands(CommandTable& table);
void add_hash_expiry_commands(CommandTable& table);
void add_hash_getset_commands(CommandTable& table);
void add_set_commands(CommandTable& table);
void add_set_algebra_commands(CommandTable& table);
void add_random_member_commands(CommandTable& table);
void add_zset_commands(CommandTable& table);
void add_zset_range_commands(CommandTable& table);
void add_zset_pop_commands(CommandTable& table);
void add_zset_algebra_commands(CommandTable& table);
void add_geo_commands(CommandTable& table);
void add_geo_search_commands(CommandTable& table);
void add_stream_commands(CommandTable& table);
void add_stream_deletion_commands(CommandTable& table);
void add_stream_production_commands(CommandTable& table);
void add_stream_release_commands(CommandTable& table);
void add_stream_read_commands(CommandTable& table);
void add_stream_group_commands(CommandTable& table);
void add_stream_pending_commands(CommandTable& table);
void add_stream_info_commands(CommandTable& table);
void add_transaction_commands(CommandTable& table);
void add_script_commands(CommandTable& table);
void add_function_commands(CommandTable& table);
void add_admin_commands(CommandTable& table);
void add_config_commands(CommandTable& table);
void add_settings_commands(CommandTable& table);
void add_info_commands(CommandTable& table);
void add_memory_commands(CommandTable& table);
void add_latency_commands(CommandTable& table);
void add_slowlog_commands(CommandTable& table);
void add_hotkeys_commands(CommandTable& table);
void add_debug_commands(CommandTable& table);
void add_replication_commands(CommandTable& table);
void add_publish_commands(CommandTable& table);
void add_proxy_commands(CommandTable& table);
void add_dataset_commands(CommandTable& table);
void add_site_commands(CommandTable& table);
void add_lolwut_commands(CommandTable& table);
void add_cluster_commands(CommandTable& table);
void add_migration_record_commands(CommandTable& table);
void add_module_commands(CommandTable& table);
void add_bloom_read_commands(CommandTable& table);
void add_bloom_write_commands(CommandTable& table);

namespace json_commands {
void add_get_commands(CommandTable& table);
void add_inspect_commands(CommandTable& table);
void add_set_commands(CommandTable& table);
void add_merge_commands(CommandTable& table);
void add_delete_commands(CommandTable& table);
void add_array_commands(CommandTable& table);
void add_number_commands(CommandTable& table);
void add_scalar_commands(CommandTable& table);
}  // namespace json_commands

CommandTable all_commands() {
  CommandTable table;
  table.add(server::connection_rows<Call>(), server::command_reference());
  table.add(server::acl_rows<Call>(), server::command_reference());
  add_string_commands(table);
  add_string_edit_commands(table);
  add_conditional_delete_commands(table);
  add_bounded_increment_commands(table);
  add_bit_commands(table);
  add_bitfield_commands(table);
  add_hyperloglog_commands(table);
  add_key_commands(table);
  add_database_commands(table);
  add_expiry_commands(table);
  add_dump_commands(table);
  add_migrate_commands(table);
  add_sort_commands(table);
  add_list_commands(table);
  add_list_pop_commands(table);
  add_hash_commands(table);
  add_hash_walk_commands(table);
  add_hash_expiry_commands(table);
  add_hash_getset_commands(table);
  add_set_commands(table);
  add_set_algebra_commands(table);
  add_random_member_commands(table);
  add_zset_commands(table);
  add_zset_range_commands(table);
  add_zset_pop_commands(table);
  add_zset_algebra_commands(table);
  add_geo_commands(table);
  add_geo_search_commands(table);
  add_stream_commands(table);
  add_stream_deletion_commands(table);
  add_stream_production_commands(table);
  add_stream_release_commands(table);
  add_stream_read_commands(table);
  add_stream_group_commands(table);
  add_stream_pending_commands(table);
  add_stream_info_commands(table);
  add_transaction_commands(table);
  add_script_commands(table);
  add_function_commands(table);
  add_admin_commands(table);
  add_config_commands(table);
  add_settings_commands(table);
  add_info_commands(table);
  add_memory_commands(table);
  add_latency_commands(table);
  add_slowlog_commands(table);
  add_hotkeys_commands(table);
  add_debug_commands(table);
  add_replication_commands(table);
  add_publish_commands(table);
  add_proxy_commands(table);
  add_dataset_commands(table);
  add_site_commands(table);
  add_lolwut_commands(table);
  add_cluster_commands(table);
  add_migration_record_commands(table);
  add_module_commands(table);
  json_commands::add_get_commands(table);
  json_commands::add_inspect_commands(table);
  json_commands::add_set_commands(table);
  json_commands::add_merge_commands(table);
  json_commands::add_delete_commands(table);
  json_commands::add_array_commands(table);
  json_commands::add_number_commands(table);
  json_commands::add_scalar_commands(table);
  add_bloom_read_commands(table);
  add_bloom_write_commands(table);
  return table;
}

}  // namespace holdfast::node
