image: example.com/shop:1.0
replicas: 3
# An existing Secret with the key `url`.
databaseSecret: database
