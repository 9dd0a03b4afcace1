# openapi-generator-cli generate -i openapi.yaml -g typescript-fetch -c codegen/typescript-fetch.yaml -o out
generatorName: typescript-fetch
# The templates refuse unknown fields in requests, and keep the digits of numbers.
templateDir: codegen/typescript-fetch
# A long number in a row is a string, so a program has to convert a cell before it calculates.
typeMappings:
  AnyType: unknown
languageSpecificPrimitives: [unknown]
additionalProperties:
  npmName: martlet-client
  # Programs depend on this version. By default it would change with each release.
  npmVersion: 1.0.0
  supportsES6: true
