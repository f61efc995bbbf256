image: example.com/greeter:1.0
replicas: 2
