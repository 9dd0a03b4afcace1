# openapi-generator-cli generate -i openapi.yaml -g go -c codegen/go.yaml -o out
# The client ignores unknown fields, so that it works with later servers.
# Enumerations of different types may share a value.
generatorName: go
# NewStore is also the name of the function that creates a Store.
modelNameMappings:
  NewStore: StoreToAdd
# Cells, patches and value_json stay JSON, because interface{} would round their numbers to float64.
typeMappings:
  AnyType: RawJSON
languageSpecificPrimitives: [RawJSON]
templateDir: codegen/go
files:
  call.mustache: { templateType: SupportingFiles, destinationFilename: call.go }
  raw_json.mustache: { templateType: SupportingFiles, destinationFilename: raw_json.go }
additionalProperties:
  packageName: martlet
  disallowAdditionalPropertiesIfNotPresent: false
  enumClassPrefix: true
  enumUnknownDefaultCase: true
