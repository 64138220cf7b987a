spec: {containers: [{command: [x, --config=a, --authorization-config=a, --encryption-provider-config=a,
  --feature-gates=A=true, --runtime-config=apps/v1=true, --enable-admission-plugins=A]}]}
resources: [{resources: ['*.*', a.b.c], providers: [{kms: {}}]}]
authorizers: [{type: Node}]
