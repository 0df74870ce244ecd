# Writes OUTPUT, a source file with the recommended config files in FOLDER (see samples.h).
set(source "#include \"sentinel/cli/samples.h\"\n\nnamespace holdfast::sentinel::cli {\n\n")
set(names Node Sentinel Proxy Archive)
set(files node sentinel proxy archive)
foreach(name file IN ZIP_LISTS names files)
  file(READ ${FOLDER}/${file}.conf text)
  string(APPEND source "const std::string_view k${name}Sample = R\"embedded(${text})embedded\";\n")
endforeach()
file(WRITE ${OUTPUT} "${source}\n}  // namespace holdfast::sentinel::cli\n")
